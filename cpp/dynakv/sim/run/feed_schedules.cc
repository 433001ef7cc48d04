#include "dynakv/sim/run/feed_schedules.h"

#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/feed_journal.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/run/scenario.h"
#include "dynakv/sim/workloads/feed_consumer.h"

namespace dynakv {
namespace {

constexpr int kScheduleNodeCount = 7;
constexpr Duration kScheduleStepTime = seconds(3);
constexpr Duration kScheduleWaitMax = seconds(120);
constexpr const char* kFollowedKey = "k";

class FeedScheduleRun {
 public:
  FeedScheduleRun(std::string_view events, std::uint64_t seed)
      : events_(events),
        bucket_(events.find("put_item") != events.npos ? Scenario::kStrong : "followed"),
        scenario_(seed, "feed", 3, 2, [this](Random&, SimulationOptions& options) {
          options.node_count = kScheduleNodeCount;
          options.buckets[bucket_].feed_bytes = kFeedBytesMin;
          options.protocol.anti_entropy.confirm_after = seconds(86400);
        }) {
    char letter = 'A';
    for (const std::uint16_t member : simulation_.ring().walk(slot())) {
      hosts_[letter++] = simulation_.host_of(simulation_.ring().node(member));
    }
  }

  /// Unless `is_strict`, a write may have reached too few owners to be due.
  FeedVerdict run(bool is_strict) {
    open_consumer();
    std::istringstream words{std::string(events_)};
    for (std::string word; words >> word;) {
      const std::size_t colon = std::min(word.find(':'), word.size());
      std::vector<int> nodes;
      for (const char letter : word.substr(std::min(colon + 1, word.size()))) {
        nodes.push_back(host(letter));
      }
      perform(word.substr(0, colon), nodes);
    }
    return verdict(is_strict);
  }

 private:
  using Nodes = std::vector<int>;

  Slot slot() const { return hashes_of(bucket_, kFollowedKey).slot(); }
  Layout layout() const { return *simulation_.newest_layout(); }
  bool is_up(int node) const { return simulation_.node(node).has_layout(); }

  int host(char letter) {
    if (!hosts_.contains(letter)) {
      hosts_[letter] = simulation_.add_node(NodeCoreOptions().zone);
      simulation_.run_for(kScheduleStepTime);
    }
    return hosts_.at(letter);
  }

  void open_consumer() {
    consumer_ = &consumers_.emplace_back(
        simulation_,
        FeedConsumer::Setup{.client = 1,
                            .terms = {.bucket = bucket_, .restarts = true, .round_keys = 2},
                            .start = std::bind_front(&Scenario::start, &scenario_)});
    follow();
  }

  void follow() {
    consumer_->resume();
    simulation_.run_for(kScheduleStepTime * 2);
    consumer_->kill();
  }

  void perform(const std::string& event, const Nodes& nodes) {
    if (write(event, nodes) || consume(event, nodes) || change_layout(event, nodes)) return;
    if (event == "wait") return simulation_.run_for(kScheduleWaitMax);
    if (event == "idle") return simulation_.run_for(kScheduleStepTime * 2);
    if (event == "mend") return simulation_.heal();
    if (event == "cut") return simulation_.partition({nodes[0]}, {nodes.begin() + 1, nodes.end()});
    if (event == "heal" || event == "finish") return await_recovery(event == "finish");
    DYNAKV_CHECK(!nodes.empty());
    for (const int node : nodes) harm(event, node);
    if (event != "crash" && event != "hide") simulation_.run_for(seconds(1));
  }

  void harm(const std::string& event, int node) {
    SimDisk& disk = simulation_.node(node).disk();
    if (event == "hide") return simulation_.clog(node, simulation_.host_of_client(1), seconds(90));
    if (event == "trim") {
      const MemoryStore::Records state = disk.written().written(Space::node_state);
      for (const auto& [key, record] : state) {
        if (key.starts_with(kFeedRecordPrefix)) disk.erase(Space::node_state, key);
      }
      DYNAKV_CHECK(disk.write_step() && disk.sync());
      return;
    }
    DYNAKV_CHECK(event == "crash" || event == "restart" || event == "wipe" || event == "damage");
    if (event == "damage") disk.damage_object(scenario_.random());
    if (event != "restart") event == "wipe" ? simulation_.wipe(node) : simulation_.crash(node);
    if (event != "crash" && !simulation_.node(node).is_running()) (void)simulation_.restart(node);
  }

  bool write(const std::string& event, const Nodes& nodes) {
    // Consensus leaves no write on a single owner.
    if ((event == "lone" || event == "beside") && bucket_ != Scenario::kStrong) {
      planted_ = written_;
      planted_.put(event == "lone" ? written_.context() : Context(),
                   {ActorId{0x5eed0000 + ++write_count_}, 1}, {std::to_string(write_count_)});
    }
    if (event == "lone" || event == "beside" || event == "copy") {
      for (const int node : nodes) plant(node);
    } else if (event == "put" || event == "put_expiring") {
      put({kFollowedKey, bucket_}, event == "put" ? Duration{} : seconds(10));
      written_ = read({kFollowedKey, bucket_}).value_or(written_);
    } else if (event == "put_item") {
      put({item_key(kFollowedKey, "item"), item_keyspace_of(bucket_)}, {});
    } else if (event == "put_many") {
      for (const char* key : {"a", "b", "c", "d", "e", "f"}) put({key, bucket_}, {});
    } else {
      return false;
    }
    return true;
  }

  void put(const SimKey& key, Duration ttl) {
    keys_.insert(key);
    scenario_.perform(0, WriteOperation{.bucket = key.bucket,
                                        .key = key.name,
                                        .precondition = Precondition::overwrite,
                                        .value = std::to_string(++write_count_),
                                        .ttl = ttl,
                                        .options = {.quorum = QuorumSize::all()}});
  }

  std::optional<Object> read(const SimKey& key) {
    const OperationOptions all{.quorum = QuorumSize::all(),
                               .mode = QuorumMode::strict,
                               .read_repair = ReadRepair::blocking};
    return Scenario::object_in(scenario_.perform(0, GetOperation{key.bucket, key.name, all}));
  }

  /// As if a coordinator had reached only this owner before it failed.
  void plant(int node) {
    if (!is_up(node) || planted_.is_absent()) return;
    const NodeCore& core = simulation_.node(node).core();
    const Member& sender = *std::ranges::find_if(
        core.layout()->members, [&](const Member& each) { return each.id != core.id(); });
    simulation_.node(node).deliver(
        sender.id, {RequestId{}, ReplicaPut{{bucket_, Bytes(kFollowedKey), core.stamp()},
                                            encode_object(planted_)}});
    simulation_.run_for(milliseconds(50));
  }

  bool consume(const std::string& event, const Nodes& nodes) {
    if (event == "miss") {  // the get for an entry is not answered by its node
      consumer_->on_gets = [this, nodes] { perform("crash", nodes); };
      follow();
      consumer_->on_gets = nullptr;
      perform("restart", nodes);
    } else if (event == "rescan") {  // a new consumer stops in the midst of its scan
      FeedConsumer::Setup setup = consumer_->setup();
      consumer_->kill();
      consumer_ = &consumers_.emplace_back(simulation_, std::move(setup));
      consumer_->resume();
      simulation_.run_until([this] { return !consumer_->copy().empty(); }, kScheduleWaitMax);
      consumer_->kill();
    } else if (event == "run") {
      consumer_->resume();
      simulation_.run_for(kScheduleStepTime * 2);
    } else if (event == "follow" || event == "kill") {
      event == "kill" ? consumer_->kill() : follow();
    } else {
      return false;
    }
    return true;
  }

  bool change_layout(const std::string& event, const Nodes& nodes) {
    if (event == "move") {
      propose(with_move(layout(), with_owners(nodes)));
    } else if (event == "switch") {
      simulation_.run_until(
          [this] { return simulation_.newest_layout()->move.stage != MoveStage::moving; },
          kScheduleWaitMax);
    } else if (event == "settle") {
      if (layout().move.stage == MoveStage::switched) propose(with_next_stage(layout()));
    } else if (event == "dead") {
      simulation_.crash(nodes.front());
      simulation_.run_for(seconds(10));
      const Layout present = layout();
      const Member* dead = present.find_by_name(simulation_.node(nodes.front()).name());
      if (dead != nullptr) propose(removal_step(present, {dead->id}, present));
    } else if (event == "clear") {
      propose(with_clear(layout(), {bucket_}));
      written_ = planted_ = Object();
    } else {
      return false;
    }
    return true;
  }

  /// Only the key's slot gets other owners.
  Layout with_owners(const Nodes& owners) const {
    Layout wanted = layout();
    const Assignment before = assignment_of(wanted);
    for (const int owner : owners) {
      const SimNode& node = simulation_.node(owner);
      if (wanted.find_by_name(node.name()) != nullptr) continue;
      wanted.members.push_back(
          {.id = node.id(), .name = node.name(), .address = node.name() + ":7400"});
      std::ranges::sort(wanted.members, {}, &Member::id);
    }
    const auto index_of = [&](const Member* member) {
      return static_cast<std::uint16_t>(member - wanted.members.data());
    };
    Assignment& after = wanted.assignment = {.copies = before.copies};
    for (const Member& member : wanted.members) after.members.push_back(member.id);
    for (const std::uint16_t owner : before.owners) {
      after.owners.push_back(index_of(wanted.find(before.members[owner])));
    }
    for (std::size_t i = 0; i < owners.size(); ++i) {
      after.owners.at(to_number(slot()) * after.copies + i) =
          index_of(wanted.find_by_name(simulation_.node(owners[i]).name()));
    }
    return wanted;
  }

  void propose(const Result<Layout>& next) {
    if (next) scenario_.perform(0, StatusOperation{.next_layout = encode_layout(*next)});
  }

  void await_recovery(bool awaits_move) {
    const auto is_recovering = [this](int node) {
      const SimNode& each = simulation_.node(node);
      return each.is_running() && (!each.has_layout() || each.core().is_recovering());
    };
    const Instant end = simulation_.now() + kScheduleWaitMax;
    do {
      simulation_.run_for(kScheduleStepTime);
    } while (simulation_.now() < end &&
             ((awaits_move && simulation_.is_moving()) ||
              std::ranges::any_of(simulation_.node_hosts(), is_recovering)));
  }

  bool catch_up() {
    consumer_->resume();
    const bool is_done =
        simulation_.run_until([this] { return consumer_->is_caught_up(); }, kScheduleWaitMax);
    consumer_->kill();
    return is_done;
  }

  FeedVerdict verdict(bool is_strict) {
    simulation_.heal();
    for (const Member& member : layout().members) {
      for (const auto& [letter, node] : hosts_) {
        if (simulation_.node(node).name() == member.name) harm("restart", node);
      }
    }
    await_recovery(true);
    if (!is_strict) {
      simulation_.run_for(kScheduleWaitMax);
      for (const SimKey& key : keys_) read(key);
    }
    if (!catch_up()) return FeedVerdict::stuck;
    for (const SimKey& key : keys_) {
      const std::optional<Object> stored = read(key);
      if (!stored) return FeedVerdict::stuck;
      const auto copied = consumer_->copy().find(key);
      const Bytes shown = copied == consumer_->copy().end() ? Bytes() : copied->second;
      if (shown_state_of(shown, {}) != shown_state_of(encode_object(*stored), {})) {
        return FeedVerdict::differs;
      }
    }
    if (consumer_->went_back()) return FeedVerdict::went_back;
    return consumer_->reset_count() > 1 ? FeedVerdict::equal_after_reset : FeedVerdict::equal;
  }

  std::string_view events_;
  Bytes bucket_;
  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  std::map<char, int> hosts_;
  std::list<FeedConsumer> consumers_;
  FeedConsumer* consumer_ = nullptr;
  std::set<SimKey> keys_{{kFollowedKey, bucket_}};
  /// The key after the last put, and with the last write that reached only some owners.
  Object written_;
  Object planted_;
  std::uint64_t write_count_ = 0;
};

/// One of the schedules, with further events at random places.
std::string disturbed_schedule(Random& random) {
  constexpr std::array kBare{"put", "follow", "run", "kill", "heal", "finish", "settle", "clear"};
  constexpr std::array kOfNode{"lone", "copy", "miss", "crash", "restart", "wipe", "trim"};
  const auto letter = [&] { return static_cast<char>('A' + random.below(6)); };
  std::string events(kFeedSchedules.at(random.below(kFeedSchedules.size())).events);
  for (std::int64_t left = random.between(1, 4); left > 0; --left) {
    const std::string event =
        random.chance(1, 2) ? kBare.at(random.below(kBare.size()))
                            : kOfNode.at(random.below(kOfNode.size())) + (":" + Bytes(1, letter()));
    const std::size_t gap = events.find(' ', random.below(events.size()));
    events.insert(std::min(gap, events.size()), " " + event);
  }
  return events;
}

}  // namespace

FeedVerdict run_feed_schedule(std::string_view events, std::uint64_t seed) {
  return FeedScheduleRun(events, seed).run(true);
}

std::vector<Violation> check_feed(std::uint64_t seed) {
  Random random = Random(seed).stream("feed schedule");
  const std::string events = disturbed_schedule(random);
  const FeedVerdict verdict = FeedScheduleRun(events, seed).run(false);
  if (verdict == FeedVerdict::equal || verdict == FeedVerdict::equal_after_reset) return {};
  const char* what = verdict == FeedVerdict::differs     ? "the copy differs"
                     : verdict == FeedVerdict::went_back ? "a key went back in time"
                                                         : "the consumer does not catch up";
  return {{"I50", "after \"" + events + "\", " + what, {}}};
}

}  // namespace dynakv
