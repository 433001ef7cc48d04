#include "dynakv/sim/run/staged_cluster.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {
namespace {

constexpr int kScheduleNodeCount = 7;

}  // namespace

StagedCluster::StagedCluster(std::uint64_t seed, BytesView name, Bytes bucket,
                             const std::function<void(SimulationOptions&)>& adjust)
    : bucket_(std::move(bucket)),
      scenario_(seed, name, 3, 2, [&](Random&, SimulationOptions& options) {
        options.node_count = kScheduleNodeCount;
        options.protocol.anti_entropy.confirm_after = seconds(86400);
        adjust(options);
      }) {
  char letter = 'A';
  for (const std::uint16_t member : simulation_.ring().walk(slot())) {
    hosts_[letter++] = simulation_.host_of(simulation_.ring().node(member));
  }
}

void StagedCluster::play(std::string_view events, const Handler& handler) {
  std::istringstream words{std::string(events)};
  for (std::string word; words >> word;) {
    const std::size_t colon = std::min(word.find(':'), word.size());
    Nodes nodes;
    for (const char letter : word.substr(std::min(colon + 1, word.size()))) {
      nodes.push_back(host(letter));
    }
    handler(word.substr(0, colon), nodes);
  }
}

int StagedCluster::host(char letter) {
  if (!hosts_.contains(letter)) {
    hosts_[letter] = simulation_.add_node(NodeCoreOptions().zone);
    simulation_.run_for(kScheduleStepTime);
  }
  return hosts_.at(letter);
}

void StagedCluster::perform(const std::string& event, const Nodes& nodes) {
  if (change_layout(event, nodes)) return;
  if (event == "wait") return simulation_.run_for(kScheduleWaitMax);
  if (event == "idle") return simulation_.run_for(kScheduleStepTime * 2);
  if (event == "mend") return simulation_.heal();
  if (event == "cut") return simulation_.partition({nodes[0]}, {nodes.begin() + 1, nodes.end()});
  if (event == "heal" || event == "finish") return await_recovery(event == "finish");
  DYNAKV_CHECK(!nodes.empty());
  for (const int node : nodes) harm(event, node);
  if (event != "crash") simulation_.run_for(seconds(1));
}

void StagedCluster::harm(const std::string& event, int node) {
  DYNAKV_CHECK(event == "crash" || event == "restart" || event == "wipe" || event == "damage");
  if (event == "damage") simulation_.node(node).disk().damage_object(scenario_.random());
  if (event != "restart") event == "wipe" ? simulation_.wipe(node) : simulation_.crash(node);
  if (event != "crash" && !simulation_.node(node).is_running()) (void)simulation_.restart(node);
}

bool StagedCluster::plant(int node, const Object& object) {
  if (!simulation_.node(node).has_layout() || object.is_absent()) return false;
  const NodeCore& core = simulation_.node(node).core();
  const Member& sender = *std::ranges::find_if(
      core.layout()->members, [&](const Member& each) { return each.id != core.id(); });
  simulation_.node(node).deliver(
      sender.id,
      {RequestId{}, ReplicaPut{{bucket_, Bytes(kStagedKey), core.stamp()}, encode_object(object)}});
  simulation_.run_for(milliseconds(50));
  return true;
}

bool StagedCluster::change_layout(const std::string& event, const Nodes& nodes) {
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
  } else {
    return false;
  }
  return true;
}

Layout StagedCluster::with_owners(const Nodes& owners) const {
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

void StagedCluster::propose(const Result<Layout>& next) {
  if (next) scenario_.perform(0, StatusOperation{.next_layout = encode_layout(*next)});
}

void StagedCluster::await_recovery(bool awaits_move) {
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

void StagedCluster::heal_all() {
  simulation_.heal();
  for (const Member& member : layout().members) {
    for (const auto& [letter, node] : hosts_) {
      if (simulation_.node(node).name() == member.name) harm("restart", node);
    }
  }
  await_recovery(true);
}

std::string disturbed_schedule(std::string_view events, const std::vector<std::string>& further,
                               Random& random) {
  std::string disturbed(events);
  for (std::int64_t left = random.between(1, 4); left > 0; --left) {
    std::string event = further.at(random.below(further.size()));
    if (event.ends_with(':')) event.push_back(static_cast<char>('A' + random.below(6)));
    const std::size_t gap = disturbed.find(' ', random.below(disturbed.size()));
    disturbed.insert(std::min(gap, disturbed.size()), " " + event);
  }
  return disturbed;
}

}  // namespace dynakv
