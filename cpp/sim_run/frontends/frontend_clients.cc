#include "sim_run/frontends/frontend_clients.h"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "dynakv/domain/object/typed_value.h"
#include "dynakv/node/resp/execution/interpreter.h"
#include "dynakv/sim/linearizability/linearizability.h"
#include "dynakv/sim/linearizability/models.h"
#include "dynakv/sim/sim_sometimes.h"
#include "dynakv/sim/workloads/frontend_workload.h"
#include "sim_run/frontends/frontend_processes.h"
#include "sim_run/frontends/queue_clients.h"
#include "sim_run/frontends/sim_client.h"

namespace dynakv::frontend_sim {
namespace {

constexpr std::int64_t kCommandsPerConnection = 20;
/// Every command of a connection may take its whole timeout.
constexpr Duration kDrainTime = seconds(600);
constexpr int kHealthyConnectionCount = 4;
constexpr int kHealthyCommandCount = 8;

FrontendLimits draw_frontend_limits(Random random) {
  FrontendLimits limits;
  limits.budget_bytes = std::size_t{8} << random.between(10, 15);
  limits.output_bytes = std::size_t{1} << random.between(9, 14);
  return limits;
}

/// Connections are cheap to simulate if they need a few dozen writes and reads at most.
ClientHabits draw_habits(const std::vector<Request>& requests, Random& random) {
  std::size_t bytes = 0;
  for (const Request& request : requests) bytes += request.bytes.size();
  ClientHabits habits;
  if (random.chance(2, 3)) habits.depth = random.chance(1, 2) ? 2 + random.below(6) : 1000;
  if (random.chance(1, 2)) habits.piece_bytes = 2 + bytes / (1 + random.below(24));
  if (random.chance(1, 4)) habits.write_delay = milliseconds(random.between(1, 100));
  if (random.chance(1, 3)) {
    habits.window_bytes = 16 + bytes / (2 + random.below(12));
    habits.read_delay = milliseconds(random.between(1, 40));
  }
  habits.half_closes = random.chance(1, 2);
  if (random.chance(1, 5)) habits.resets_after_bytes = 1 + random.below(bytes);
  return habits;
}

class FrontendClients final : public FrontendWorkload {
 public:
  FrontendClients(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan),
        simulation_(simulation),
        oracle_(oracle),
        cluster_(simulation, plan),
        random_(Random(plan.seed).stream("front-end clients")),
        limits_(draw_frontend_limits(random_.stream("limits"))) {}

  void schedule() override;
  void end_process(int node) override { processes_.end(node); }
  bool take(int from, const NodeId& to, const Message& message) override;
  void take_call(int node, const NodeId& from, const Message& message) override {
    processes_.take_call(node, from, message);
  }
  void lose_peer(int node, const NodeId& peer) override { processes_.lose_peer(node, peer); }
  bool drain() override;
  void check_end() override;

 private:
  /// It connects to the first running node from a random one on.
  void add_client(Instant at, SimClient::Script script, Random random);
  /// The first connection that is open, or else what a process still holds; empty if nothing.
  std::optional<Violation> unfinished_work() const;
  void read_disks();
  /// The cluster is healthy and in one datacenter; each datacenter has its own coordinator.
  bool has_one_coordinator_per_key() const;
  void check_healthy_counters();
  /// Changes when a node suspects another or adopts a layout, and when a request is refused. Each
  /// may give a key a second coordinator.
  std::uint64_t disturbance_count() const;
  bool do_quorums_intersect() const;

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  checks::ClusterProbe cluster_;
  const Random random_;
  const FrontendLimits limits_;
  AccessHistory history_;
  CommandSource commands_{history_};
  std::deque<SimClient> clients_;
  FrontendProcesses processes_{simulation_, oracle_, limits_, random_};
  std::uint64_t refusal_count_ = 0;
};

void FrontendClients::schedule() {
  // Groups of connections, 5 s apart on average, wrap around at the end of the run.
  std::int64_t at_us = 1'000'000;
  for (int i = 0; i < plan_.frontend_connection_count; ++i) {
    Random random = random_.stream("connection", static_cast<std::uint64_t>(i));
    const bool joins_group = random.chance(1, 2);
    at_us += random.between(0, joins_group ? 20'000 : 10'000'000);
    SimClient::Script script{commands_.begin_connection(),
                             random.chance(2, 3) ? Protocol::redis : Protocol::http};
    std::vector<Command> commands;
    for (std::int64_t left = random.between(1, kCommandsPerConnection); left > 0; --left) {
      commands.push_back(commands_.draw(random, script.protocol == Protocol::redis));
    }
    const bool is_bulky = random.chance(1, 5);
    script.requests = dialect_of(script.protocol).encode(commands, is_bulky, random);
    script.habits = draw_habits(script.requests, random);
    add_client(Instant{at_us * 1000 % plan_.length.nanoseconds}, std::move(script), random);
  }
}

void FrontendClients::add_client(Instant at, SimClient::Script script, Random random) {
  const int count = simulation_.node_count();
  const auto first = static_cast<int>(random.between(0, count - 1));
  SimClient& client = clients_.emplace_back(simulation_, oracle_, std::move(script), random);
  simulation_.at(at, [this, &client, first, count] {
    for (int i = 0; i < count; ++i) {
      FrontendProcess* process = processes_.of((first + i) % count);
      if (process != nullptr) return client.connect(*process, limits_);
    }
  });
}

bool FrontendClients::take(int from, const NodeId& to, const Message& message) {
  if (!processes_.take(from, to, message)) return false;
  if (holds_alternative<ErrorReply>(message.body)) ++refusal_count_;
  return true;
}

std::optional<Violation> FrontendClients::unfinished_work() const {
  const auto client = std::ranges::find_if(clients_, &SimClient::is_connected);
  if (client != clients_.end()) return Violation{"liveness", client->describe() + " never ended"};
  for (const auto& [node, process] : processes_.started()) {
    const std::string leftovers = process->leftovers();
    if (leftovers.empty()) continue;
    return Violation{"I23", "all clients have left, but the front ends of " +
                                simulation_.node(node).name() + " keep " + leftovers};
  }
  return std::nullopt;
}

bool FrontendClients::drain() {
  const Instant begun = simulation_.now();
  while (const std::optional<Violation> work = unfinished_work()) {
    if (simulation_.now() - begun > kDrainTime) {
      oracle_.report(work->invariant, work->detail);
      break;
    }
    simulation_.run_for(milliseconds(200));
  }
  return simulation_.now() != begun;
}

bool FrontendClients::do_quorums_intersect() const {
  const BucketProperties& bucket = plan_.simulation.defaults;
  return bucket.mode == QuorumMode::strict && !plan_.may_lose_data() &&
         bucket.r.count_of(bucket.n) + bucket.w.count_of(bucket.n) > bucket.n;
}

void FrontendClients::read_disks() {
  std::map<Bytes, std::set<Bytes>> elements;
  for (const Access& access : history_) elements[access.key].insert(access.element);
  const Instant now = simulation_.now();
  for (const auto& [key, names] : elements) {
    const Object joined = cluster_.joined({key, Bytes(kFrontendBucket)});
    const TypedValue value = read_typed(joined, cluster_.walls_at(now).earliest);
    for (const Bytes& element : names) {
      Access& read = history_.emplace_back(Access{.key = key,
                                                  .element = element,
                                                  .begun = now,
                                                  .ended = now,
                                                  .outcome = AccessOutcome::acknowledged,
                                                  .is_of_disks = true});
      const auto cell = value.cells.find(element);
      if (cell == value.cells.end()) continue;
      read.value = value.type == DataType::set ? Bytes() : cell->second.text();
    }
  }
}

void FrontendClients::check_end() {
  if (!plan_.exceeds_loss_budget) read_disks();
  const HistoryRules rules{do_quorums_intersect(),
                           [this](Instant at) { return cluster_.walls_at(at); }};
  for (const Violation& violation : check_accesses(history_, rules)) {
    oracle_.report(violation.invariant, violation.detail);
  }
  if (!unfinished_work()) check_healthy_counters();
}

std::uint64_t FrontendClients::disturbance_count() const {
  std::uint64_t count = refusal_count_;
  for (int i = 0; i < simulation_.node_count(); ++i) {
    const SimNode& node = simulation_.node(i);
    if (!node.has_layout()) continue;
    count += node.core().counters().at("suspicions") + to_number(node.core().layout()->version);
  }
  return count;
}

bool FrontendClients::has_one_coordinator_per_key() const {
  if (!simulation_.all_ready() || plan_.exceeds_loss_budget || cluster_.has_lasting_damage()) {
    return false;
  }
  const Layout& layout = *simulation_.node(0).core().layout();
  const auto is_with_first = [&layout](const Member& member) {
    return datacenter_of(member.zone) == datacenter_of(layout.members.front().zone);
  };
  return layout.move.stage == MoveStage::settled &&
         std::ranges::all_of(layout.members, is_with_first);
}

void FrontendClients::check_healthy_counters() {
  if (!has_one_coordinator_per_key()) return;
  // Otherwise a read may miss an increment that an earlier read has seen.
  const BucketProperties& bucket = plan_.simulation.defaults;
  const bool may_read = do_quorums_intersect() && bucket.read_repair == ReadRepair::blocking &&
                        2 * bucket.r.count_of(bucket.n) > bucket.n;
  const std::uint64_t disturbances_before = disturbance_count();
  const std::size_t first = history_.size();
  for (int i = 0; i < kHealthyConnectionCount; ++i) {
    Random random = random_.stream("healthy connection", static_cast<std::uint64_t>(i));
    SimClient::Script script{commands_.begin_connection(),
                             i % 2 == 0 ? Protocol::redis : Protocol::http};
    std::vector<Command> commands(kHealthyCommandCount);
    for (Command& command : commands) command = commands_.draw_healthy(random, may_read);
    script.requests = dialect_of(script.protocol).encode(commands, false, random);
    add_client(simulation_.now(), std::move(script), random);
  }
  simulation_.run_for(milliseconds(1));
  drain();
  if (disturbance_count() != disturbances_before) return;

  linearizability::History<linearizability::CounterModel> operations;
  for (std::size_t i = first; i < history_.size(); ++i) {
    const Access& access = history_[i];
    // A timeout makes the service try another owner.
    if (access.outcome == AccessOutcome::in_doubt) return;
    if (access.outcome == AccessOutcome::failed) continue;
    operations.push_back({access.key, access.connection, access.amount, access.begun.nanoseconds,
                          access.ended.nanoseconds,
                          parse_integer(access.value.value_or("0")).value_or(-1)});
  }
  const linearizability::Finding finding = linearizability::check(operations);
  const bool is_linearizable = finding.verdict == linearizability::Verdict::linearizable;
  sometimes(SimSometimes::frontend_counter_linearized, is_linearizable && !operations.empty());
  if (!is_linearizable) oracle_.report("I35", finding.explanation);
}

}  // namespace
}  // namespace dynakv::frontend_sim

namespace dynakv {

void add_frontends(Plan& plan) {
  if (plan.frontend_connection_count == 0) return;
  if (plan.is_strong_only) {
    plan.frontends = frontend_sim::make_queue_clients;
    plan.simulation.network.orders_simultaneous = true;
    plan.simulation.interpreters = {&resp::command_interpreter()};
    return;
  }
  plan.frontends = [](const Plan& drawn, Simulation& simulation, Oracle& oracle) {
    return std::make_unique<frontend_sim::FrontendClients>(drawn, simulation, oracle);
  };
  Random random = Random(plan.seed).stream("interpreters");
  const bool is_mixed = random.chance(1, 4);
  for (int i = 0; i < plan.simulation.node_count; ++i) {
    const bool is_older = is_mixed && random.chance(1, 2);
    plan.simulation.interpreters.push_back(is_older ? nullptr : &resp::command_interpreter());
  }
}

}  // namespace dynakv
