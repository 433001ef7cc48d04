#include "dynakv/sim/run/feed_schedules.h"

#include <algorithm>
#include <functional>
#include <list>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/storage/feed_journal.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/run/staged_cluster.h"
#include "dynakv/sim/workloads/feed_consumer.h"

namespace dynakv {
namespace {

class FeedScheduleRun {
 public:
  FeedScheduleRun(std::string_view events, std::uint64_t seed)
      : events_(events),
        bucket_(events.find("put_item") != events.npos ? Scenario::kStrong : "followed"),
        cluster_(seed, "feed", bucket_, [this](SimulationOptions& options) {
          options.buckets[bucket_].feed_bytes = kFeedBytesMin;
        }) {}

  /// Unless `is_strict`, a write may have reached too few owners to be due.
  FeedVerdict run(bool is_strict) {
    open_consumer();
    cluster_.play(events_, std::bind_front(&FeedScheduleRun::perform, this));
    return verdict(is_strict);
  }

 private:
  using Nodes = StagedCluster::Nodes;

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
    if (write(event, nodes) || consume(event, nodes)) return;
    // Two lost disks can be a majority, after which a strong bucket waits for an operator.
    if (event == "wipe" && bucket_ == Scenario::kStrong && std::exchange(has_wiped_, true)) return;
    if (event == "hide") {
      for (const int node : nodes)
        simulation_.clog(node, simulation_.host_of_client(1), seconds(90));
    } else if (event == "trim") {
      for (const int node : nodes) trim(simulation_.node(node).disk());
      simulation_.run_for(seconds(1));
    } else {
      cluster_.perform(event, nodes);
    }
    if (event == "clear") written_ = planted_ = Object();
  }

  /// The records lose their entries but keep their offsets, which a restart must find again.
  static void trim(SimDisk& disk) {
    const MemoryStore::Records state = disk.written().written(Space::node_state);
    for (const auto& [key, record] : state) {
      if (key.starts_with(kFeedRecordPrefix)) disk.put(Space::node_state, key, Bytes(1, '\0'));
    }
    DYNAKV_CHECK(disk.write_step() && disk.sync());
  }

  bool write(const std::string& event, const Nodes& nodes) {
    // Consensus leaves no write on a single owner.
    if ((event == "lone" || event == "beside") && bucket_ != Scenario::kStrong) {
      planted_ = written_;
      planted_.put(event == "lone" ? written_.context() : Context(),
                   {ActorId{0x5eed0000 + ++write_count_}, 1}, {std::to_string(write_count_)});
    }
    if (event == "lone" || event == "beside" || event == "copy") {
      for (const int node : nodes) cluster_.plant(node, planted_);
    } else if (event == "put" || event == "put_expiring") {
      put({kStagedKey, bucket_}, event == "put" ? Duration{} : seconds(10));
      written_ = read({kStagedKey, bucket_}).value_or(written_);
    } else if (event == "put_item") {
      put({item_key(kStagedKey, "item"), item_keyspace_of(bucket_)}, {});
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

  bool catch_up() {
    consumer_->resume();
    const bool is_done =
        simulation_.run_until([this] { return consumer_->is_caught_up(); }, kScheduleWaitMax);
    consumer_->kill();
    return is_done;
  }

  FeedVerdict verdict(bool is_strict) {
    cluster_.heal_all();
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
  StagedCluster cluster_;
  Scenario& scenario_ = cluster_.scenario();
  Simulation& simulation_ = scenario_.simulation();
  std::list<FeedConsumer> consumers_;
  FeedConsumer* consumer_ = nullptr;
  std::set<SimKey> keys_{{kStagedKey, bucket_}};
  /// The key after the last put, and with the last write that reached only some owners.
  Object written_;
  Object planted_;
  std::uint64_t write_count_ = 0;
  bool has_wiped_ = false;
};

}  // namespace

FeedVerdict run_feed_schedule(std::string_view events, std::uint64_t seed) {
  return FeedScheduleRun(events, seed).run(true);
}

std::vector<Violation> check_feed(std::uint64_t seed) {
  Random random = Random(seed).stream("feed schedule");
  const FeedSchedule& schedule = kFeedSchedules.at(random.below(kFeedSchedules.size()));
  const std::string events =
      disturbed_schedule(schedule.events,
                         {"put", "follow", "run", "kill", "heal", "finish", "settle", "clear",
                          "lone:", "copy:", "miss:", "crash:", "restart:", "wipe:", "trim:"},
                         random);
  const FeedVerdict verdict = FeedScheduleRun(events, seed).run(false);
  if (verdict == FeedVerdict::equal || verdict == FeedVerdict::equal_after_reset) return {};
  const char* what = verdict == FeedVerdict::differs     ? "the copy differs"
                     : verdict == FeedVerdict::went_back ? "a key went back in time"
                                                         : "the consumer does not catch up";
  return {{"I50", "after \"" + events + "\", " + what, {}}};
}

}  // namespace dynakv
