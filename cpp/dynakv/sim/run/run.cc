#include "dynakv/sim/run/run.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "dynakv/base/spare_blocks.h"
#include "dynakv/sim/faults/fault_injector.h"
#include "dynakv/sim/faults/hostile_client.h"
#include "dynakv/sim/faults/kind_changer.h"
#include "dynakv/sim/faults/layout_changer.h"
#include "dynakv/sim/plan/perturbations.h"
#include "dynakv/sim/workloads/bucket_clearer.h"
#include "dynakv/sim/workloads/feed_workload.h"
#include "dynakv/sim/workloads/frontend_workload.h"
#include "dynakv/sim/workloads/index_workload.h"
#include "dynakv/sim/workloads/range_reader.h"
#include "dynakv/sim/workloads/scan_checker.h"
#include "dynakv/sim/workloads/strong_workload.h"
#include "dynakv/sim/workloads/typed_workload.h"
#include "dynakv/sim/workloads/watchers.h"

namespace dynakv {
namespace {

constexpr Duration kDiskCheckInterval = seconds(10);
/// After the heal: nodes come up, connections are made, deadlines of old requests pass.
constexpr Duration kHealTime = seconds(40);
/// Nodes that got no further for so long wait for something that does not come. Longer than
/// HandoverOptions::retry_pause_max.
constexpr Duration kMovePauseMax = seconds(40);
constexpr Duration kMovesMax = seconds(1800);
constexpr Duration kRoundTime = seconds(10);
/// From here on, every deadline is long enough for a healthy cluster.
constexpr Duration kFinalReadTimeoutMin = seconds(2);
/// Of the many keys of some plans, every few are read at the end.
constexpr int kFinalReadsMax = 24;
/// In bytes per second.
constexpr std::int64_t kFinalLinkRate = 100'000'000;
/// No suspicion without a reason lasts longer.
constexpr Duration kSuspicionMax = seconds(30);
/// After the last reads: repairs and late hints arrive.
constexpr Duration kSettleTime = seconds(20);
/// Tombstones are looked for at least every 30 s, and may be needed once more.
constexpr Duration kReapTime = seconds(90);
constexpr Duration kStrongHealTime = seconds(3);
/// Waiting for the reaper takes longer than the rest of such a run.
constexpr std::uint64_t kStrongReapEvery = 8;

Plan as_perturbed(Plan plan) {
  perturb(plan.perturbations, plan.simulation);
  // Else owners elsewhere count as silent before any answer can be there, and no read repairs them.
  // One that knows more than the others is heard twice: its digest comes first, then its object.
  Duration& patience = plan.simulation.protocol.coordinators.hint_timeout;
  const NetworkOptions& network = plan.simulation.network;
  if (network.distance > Duration{}) {
    const Duration way = network.distance + network.delay_min;
    patience = std::max(patience, way * 4 + milliseconds(100));
    // Else a round that a difference blocks is always open, and its fence refuses each repair.
    ReapOptions& reaping = plan.simulation.protocol.reaping;
    reaping.pause_max = std::max(reaping.pause_max, way * 8);
  }
  return plan;
}

/// The plan lists only the buckets that the Oracle checks.
SimulationOptions with_typed_buckets(const Plan& plan) {
  SimulationOptions options = plan.simulation;
  BucketProperties typed = options.defaults;
  typed.kind = ObjectKind::crdt;
  if (plan.typed_operation_count > 0) options.buckets[Bytes(kTypedBucket)] = typed;
  if (plan.has_frontends() && !plan.is_strong_only) options.buckets[Bytes(kFrontendBucket)] = typed;
  if (plan.strong_operation_count == 0) return options;
  BucketProperties strong;
  strong.n = plan.strong_copies;
  strong.kind = ObjectKind::strong;
  strong.r = strong.w = QuorumSize::majority();
  strong.mode = QuorumMode::strict;
  options.buckets[Bytes(kStrongBucket)] = strong;
  strong.is_single_partition = true;
  options.buckets[Bytes(kSinglePartitionBucket)] = strong;
  if (plan.has_strong_database()) options.buckets[Bytes(kStrongDatabase)] = strong;
  return options;
}

SimulationOptions options_of(const Plan& plan) {
  SimulationOptions options = with_typed_buckets(plan);
  add_feeds(plan, options);
  add_indexes(plan, options);
  return options;
}

class Run {
 public:
  explicit Run(const Plan& plan)
      : plan_(as_perturbed(plan)),
        points_before_(point_counts()),
        simulation_(options_of(plan_)),
        oracle_(simulation_, plan_),
        faults_(plan_, simulation_, oracle_),
        hostile_(plan_, simulation_),
        changer_(plan_, simulation_),
        kinds_(plan_, simulation_, oracle_),
        clears_(plan_, simulation_, oracle_),
        typed_(plan_, simulation_, oracle_),
        strong_(plan_, simulation_, oracle_),
        scans_(plan_, simulation_, oracle_),
        ranges_(plan_, simulation_, oracle_),
        watchers_(plan_, simulation_, oracle_),
        feeds_(plan_, simulation_, oracle_),
        indexes_(plan_, simulation_, oracle_) {
    for (int key = 0; key < plan.key_count; ++key) keys_.push_back(key_of(plan, key));
    if (plan_.has_frontends()) frontends_ = plan_.frontends(plan_, simulation_, oracle_);
  }

  RunResult run(const std::function<bool()>& goes_on);

 private:
  void schedule();
  /// One of these ends a run, after the faults have healed.
  void check_all_buckets();
  void check_strong_buckets();
  void perform(const PlannedOperation& operation);
  WriteOperation write_of(PlannedKind kind, FlowId flow, const SimKey& key) const;
  void let_moves_end();
  void let_rounds_end();
  void let_clients_learn();
  void repair_by_reading();
  void final_reads();
  void read_all_keys(QuorumSize quorum = QuorumSize::bucket_default());
  /// No node has a request in flight, or waits for a late owner of one.
  bool is_idle() const;
  /// The sum over the running nodes.
  std::uint64_t total_of(const std::string& counter) const;
  LayoutVersion newest_layout() const;
  void check_membership();
  std::vector<std::string> membership_problems() const;

  const Plan plan_;
  PointCounts points_before_;
  Simulation simulation_;
  Oracle oracle_;
  FaultInjector faults_;
  HostileClient hostile_;
  LayoutChanger changer_;
  KindChanger kinds_;
  BucketClearer clears_;
  TypedWorkload typed_;
  StrongWorkload strong_;
  ScanChecker scans_;
  RangeReader ranges_;
  Watchers watchers_;
  FeedWorkload feeds_;
  IndexWorkload indexes_;
  /// Null in most runs.
  std::unique_ptr<FrontendWorkload> frontends_;
  std::vector<SimKey> keys_;
  std::uint64_t value_count_ = 0;
  bool is_reading_at_end_ = false;
  /// Operations that only show a client which layout there is.
  std::set<OperationId> questions_;
};

RunResult Run::run(const std::function<bool()>& goes_on) {
  simulation_.on_reply = [this](int, const Reply& reply) {
    const bool is_of_another = changer_.take(reply) || kinds_.take(reply) || clears_.take(reply) ||
                               typed_.take(reply) || strong_.take(reply) || scans_.take(reply) ||
                               ranges_.take(reply) || watchers_.take(reply) || feeds_.take(reply) ||
                               indexes_.take(reply) || questions_.erase(reply.operation) != 0;
    if (!is_of_another) oracle_.reply_came(reply);
  };
  simulation_.on_woken = [this](WatchId watch) {
    if (!feeds_.wake(watch)) watchers_.wake(watch);
  };
  simulation_.on_end = [this](int node, ProcessEnd how) {
    oracle_.process_ended(node, how);
    if (frontends_) frontends_->end_process(node);
  };
  simulation_.on_send = [this](int from, int to, const Message& message) {
    strong_.follow_layout_of(from);
    const BytesView bucket = written_bucket_of(message.body);
    if (bucket == kClearedBucket) return oracle_.cleared_message_sent(message);
    const bool is_judged_elsewhere = HostileClient::is_of_own_key(message) ||
                                     bucket == kRetypedBucket || bucket == kTypedBucket ||
                                     bucket == kFrontendBucket || is_strong_bucket(bucket);
    if (!is_judged_elsewhere) oracle_.message_sent(from, to, message);
  };
  simulation_.on_stray = [this](int from, const NodeId& to, const Message& message) {
    if (!frontends_ || !frontends_->take(from, to, message)) hostile_.heard(from, to, message);
  };
  if (frontends_) {
    simulation_.on_call = std::bind_front(&FrontendWorkload::take_call, frontends_.get());
    simulation_.on_peer_down = std::bind_front(&FrontendWorkload::lose_peer, frontends_.get());
  }
  for (int i = 0; i < plan_.client_count; ++i) {
    simulation_.add_client(plan_.datacenter_count > 0 ? datacenter_name(plan_, i) : "");
  }
  schedule();
  while (simulation_.now() < Instant{} + plan_.length) {
    if (goes_on && !goes_on()) return {};
    simulation_.run_for(kDiskCheckInterval);
    oracle_.check_disks();
  }
  faults_.heal();
  plan_.is_strong_only ? check_strong_buckets() : check_all_buckets();

  RunResult result;
  result.violations = oracle_.violations();
  if (!result.violations.empty()) {
    const bool only_liveness =
        std::all_of(result.violations.begin(), result.violations.end(),
                    [](const Violation& v) { return v.invariant == "liveness"; });
    result.kind = only_liveness ? RunKind::liveness : RunKind::safety;
  }
  result.trace_hash = simulation_.trace_hash();
  result.event_count = simulation_.event_count();
  result.acked_writes = oracle_.acked_writes();
  result.answered_gets = oracle_.answered_gets();
  result.failed_operations = oracle_.failed_operations();
  result.retries = oracle_.retries();
  result.store_calls = faults_.store_call_count();
  result.messages = simulation_.network().counters().sent;
  result.virtual_time = simulation_.now() - Instant{};
  result.trace = simulation_.trace_log();
  result.points = point_counts();
  for (std::size_t i = 0; i < kPointCount; ++i) {
    result.points[i] -= points_before_[i];
  }
  return result;
}

void Run::check_all_buckets() {
  simulation_.run_for(kHealTime);
  if (frontends_ && frontends_->drain()) simulation_.run_for(kHealTime);
  let_moves_end();
  const bool checks_strong_first = strong_.holds_up_move();
  if (checks_strong_first) {
    strong_.check_end();
    let_moves_end();
  }
  let_rounds_end();
  oracle_.check_settled();
  watchers_.check_end();
  feeds_.check_notices();
  final_reads();
  kinds_.check_end();
  clears_.read_at_end();
  typed_.check_end();
  if (!checks_strong_first) strong_.check_end();
  check_membership();
  if (frontends_) frontends_->check_end();
  simulation_.run_for(kReapTime);
  oracle_.check_reaped();
  typed_.check_reaped();
  strong_.check_reaped();
  feeds_.check_end();
  indexes_.check_end();
  oracle_.check_end();
}

void Run::check_strong_buckets() {
  simulation_.run_for(kStrongHealTime);
  let_moves_end();
  strong_.let_requests_end();
  watchers_.check_end();
  feeds_.check_notices();
  if (frontends_) {
    frontends_->drain();
    frontends_->check_end();
  }
  strong_.check_end([this] { return !frontends_ || frontends_->delete_all(); });
  if (plan_.seed % kStrongReapEvery == 0) strong_.check_reaped();
  feeds_.check_end();
  indexes_.check_end();
}

void Run::schedule() {
  for (const PlannedOperation& operation : plan_.operations) {
    simulation_.at(operation.at, [this, &operation] { perform(operation); });
  }
  faults_.schedule();
  hostile_.schedule();
  changer_.schedule();
  kinds_.schedule();
  clears_.schedule();
  typed_.schedule();
  strong_.schedule();
  scans_.schedule();
  ranges_.schedule();
  watchers_.schedule();
  feeds_.schedule();
  indexes_.schedule();
  if (frontends_) frontends_->schedule();
}

void Run::perform(const PlannedOperation& planned) {
  PlannedOperation operation = planned;
  const SimKey& key = keys_[static_cast<std::size_t>(operation.key)];
  const Bytes value = "v" + std::to_string(++value_count_);
  const bool is_blind =
      operation.kind == PlannedKind::blind_put || operation.kind == PlannedKind::blind_remove;
  const auto flow = static_cast<FlowId>(is_blind ? 0 : operation.client + 1);
  // Who names what it has read must have read something.
  const bool lacks_context =
      (names_context(operation.kind) && oracle_.flow_read(flow, key) == nullptr) ||
      (operation.kind == PlannedKind::remove && !oracle_.is_register(key) &&
       !oracle_.flow_saw(flow, key));
  if (lacks_context) {
    operation.kind = PlannedKind::get;
    operation.quorum = QuorumSize::bucket_default();
  }
  OperationOptions options;
  options.quorum = operation.quorum;
  options.timeout = operation.timeout;
  options.flow = flow;
  options.accepts_one_owner = true;
  options.confirms_absence = operation.confirms_absence;
  if (is_reading_at_end_) options.read_repair = ReadRepair::background;
  SimOperation what;
  if (operation.kind == PlannedKind::get) {
    what = GetOperation{key.bucket, key.name, options};
  } else {
    WriteOperation write = write_of(operation.kind, flow, key);
    write.value = value;
    write.ttl = operation.ttl;
    write.options = options;
    what = std::move(write);
  }
  // The operation may end at once, so it is announced before it starts.
  const OperationId id = simulation_.next_operation();
  oracle_.operation_started(id, {operation, key, value, flow, {}, is_reading_at_end_});
  simulation_.start(operation.client, std::move(what));
}

WriteOperation Run::write_of(PlannedKind kind, FlowId flow, const SimKey& key) const {
  WriteOperation write;
  write.bucket = key.bucket;
  write.key = key.name;
  if (is_remove(kind)) write.kind = WriteKind::remove;
  if (kind == PlannedKind::overwrite) write.precondition = Precondition::overwrite;
  if (kind == PlannedKind::if_absent) write.precondition = Precondition::if_absent;
  if (kind == PlannedKind::if_context) write.precondition = Precondition::if_context;
  if (!names_context(kind)) return write;
  const std::vector<Context>& reads = *oracle_.flow_read(flow, key);
  write.has_context = true;
  write.context = kind == PlannedKind::if_context ? reads.back() : reads.front();
  write.context_scope = context_scope(key.bucket, key.name);
  if (kind == PlannedKind::if_context) write.observation = oracle_.last_observation(flow, key);
  return write;
}

void Run::read_all_keys(QuorumSize quorum) {
  PlannedOperation read;
  read.quorum = quorum;
  read.timeout = std::max(plan_.simulation.client.timeout, kFinalReadTimeoutMin);
  const int step = 1 + plan_.key_count / kFinalReadsMax;
  for (int key = 0; key < plan_.key_count; key += step) {
    read.key = key;
    read.client = key % plan_.client_count;
    perform(read);
    // One after the other: where few reads may wait for late owners, each must have its turn.
    simulation_.run_until([this] { return oracle_.pending_count() == 0; },
                          read.timeout + seconds(1));
    simulation_.run_for(plan_.simulation.protocol.coordinators.hint_timeout);
    simulation_.run_until([this] { return is_idle(); }, seconds(2));
  }
  simulation_.run_for(read.timeout + kSettleTime);
}

bool Run::is_idle() const {
  for (int i = 0; i < simulation_.node_count(); ++i) {
    const SimNode& node = simulation_.node(i);
    if (node.is_running() && node.core().counters().at("in_flight") != 0) return false;
  }
  return true;
}

std::uint64_t Run::total_of(const std::string& counter) const {
  std::uint64_t sum = 0;
  for (int i = 0; i < simulation_.node_count(); ++i) {
    if (simulation_.node(i).is_running()) sum += simulation_.node(i).core().counters().at(counter);
  }
  return sum;
}

LayoutVersion Run::newest_layout() const {
  const Layout* newest = simulation_.newest_layout();
  return newest != nullptr ? newest->version : LayoutVersion{};
}

// Some plans let nodes copy one object at a time, or make layouts travel for minutes. They get the
// time that this takes, as long as they get on.
void Run::let_moves_end() {
  std::uint64_t done = 0;
  const Instant begun = simulation_.now();
  Instant got_on = begun;
  while (simulation_.now() - got_on < kMovePauseMax && simulation_.now() - begun < kMovesMax) {
    bool is_moving = simulation_.is_moving();
    std::uint64_t done_now = 0;
    for (int i = 0; i < simulation_.node_count(); ++i) {
      const SimNode& node = simulation_.node(i);
      if (!node.is_running() || !node.has_layout()) continue;
      const Layout& layout = *node.core().layout();
      const auto counters = node.core().counters();
      is_moving = is_moving || node.core().is_recovering() || counters.at("leftovers") != 0;
      done_now +=
          counters.at("recovered_records") + counters.at("handed_over") + to_number(layout.version);
    }
    if (!is_moving) return;
    if (std::exchange(done, done_now) != done_now) got_on = simulation_.now();
    simulation_.run_for(seconds(1));
  }
}

// Where owners are about to forget something together, some do it a moment earlier than others.
// Each drops an expired value on its own, at most five of the reaper's longest pauses apart.
void Run::let_rounds_end() {
  const Duration spread = plan_.simulation.protocol.reaping.pause_max * 5 + kRoundTime;
  std::uint64_t dropped = 0;
  Instant end = simulation_.now() + kRoundTime;
  while (simulation_.now() < end && oracle_.uneven_key_count() != 0) {
    const std::uint64_t dropped_now = total_of("expired_values_dropped");
    if (std::exchange(dropped, dropped_now) != dropped_now) end = simulation_.now() + spread;
    simulation_.run_for(seconds(1));
  }
}

// A link may carry a layout for longer than a read waits.
void Run::let_clients_learn() {
  for (int client = 0; client < plan_.client_count; ++client) {
    const auto is_behind = [&] {
      const Layout* known = simulation_.session(client).layout();
      return known == nullptr || known->version < newest_layout();
    };
    if (!is_behind()) continue;
    questions_.insert(simulation_.next_operation());
    simulation_.start(client, StatusOperation{});
    simulation_.run_until([&] { return !is_behind(); }, kMovePauseMax);
  }
}

// One read of each key repairs it, except for the causes that are named here.
void Run::repair_by_reading() {
  const std::uint64_t shortened_before = total_of("contexts_shortened");
  std::uint64_t repairs = total_of("read_repairs");
  read_all_keys();
  // A window of a few bytes admits only some of a read's repairs to other datacenters.
  const bool has_small_window =
      plan_.datacenter_count > 1 &&
      plan_.simulation.protocol.hints.window_bytes < HintOptions().window_bytes;
  for (int owner = 1; has_small_window && owner < simulation_.node_count(); ++owner) {
    const std::uint64_t repairs_now = total_of("read_repairs");
    if (std::exchange(repairs, repairs_now) == repairs_now) break;
    if (oracle_.uneven_key_count() != 0) read_all_keys();
  }
  // A read that overlaps the round which shortens its key's context can repair one owner with the
  // long context. The values are equal, and the next read makes the contexts equal too.
  if (total_of("contexts_shortened") != shortened_before && oracle_.uneven_key_count() != 0) {
    read_all_keys();
  }
  // An impatient client does not compare the late answer of an owner with a slow disk.
  const bool is_impatient = plan_.simulation.client.silent_after < ClientOptions().silent_after;
  if (is_impatient && oracle_.uneven_key_count() != 0) read_all_keys(QuorumSize::all());
}

// At the end, clients are shown what the disks together hold. The first reading repairs the copies
// that still differ, and the second finds nothing left to repair (I7, I19).
void Run::final_reads() {
  is_reading_at_end_ = true;
  // A layout that is chosen late would fill a slow link for longer than a read waits for an owner.
  NetworkOptions& network = simulation_.network().options();
  for (std::int64_t* rate : {&network.bytes_per_second, &network.shared_bytes_per_second}) {
    if (*rate != 0) *rate = kFinalLinkRate;
  }
  let_clients_learn();
  const auto trimmed_count = [&] {
    return total_of("expired_values_dropped") + total_of("contexts_shortened");
  };
  std::uint64_t trimmed_before_repair = trimmed_count();
  repair_by_reading();
  let_moves_end();
  let_rounds_end();
  oracle_.check_convergence();
  scans_.check_end();
  ranges_.check_end();
  // Beyond the loss budget, the first read of a corrupt object can fail without repairing it.
  if (plan_.exceeds_loss_budget && plan_.has(FaultKind::damage)) read_all_keys();
  const auto repairs_and_hints = [&] { return total_of("read_repairs") + total_of("hints_made"); };
  std::uint64_t before = 0;
  // The cluster is not quiescent if an accepted layout is chosen minutes later, or if an owner has
  // dropped an expired value or shortened a context since the previous reads. Nor is it if one with
  // a slow clock still has such a value, which only a read through a coordinator finds.
  for (bool is_at_rest = false; !is_at_rest;) {
    const LayoutVersion known = newest_layout();
    const std::uint64_t trimmed = std::exchange(trimmed_before_repair, trimmed_count());
    const std::ptrdiff_t uneven = oracle_.uneven_key_count();
    before = repairs_and_hints();
    read_all_keys();
    is_at_rest = known == newest_layout() && trimmed == trimmed_count() &&
                 oracle_.uneven_key_count() >= uneven;
    if (known != newest_layout()) let_moves_end();
  }
  if (!oracle_.has_lasting_damage() && repairs_and_hints() != before) {
    oracle_.report("I19", "a healed cluster at rest still repairs");
  }
  for (int i = 0; i < simulation_.node_count(); ++i) {
    if (!simulation_.node(i).is_running()) continue;
    if (simulation_.node(i).core().counters().at("in_flight") != 0) {
      oracle_.report("I23", "node " + std::to_string(i) + " still has requests in flight");
    }
  }
}

// Long after the healing, each node knows the last life of every other.
void Run::check_membership() {
  // On the slowest links, a node may seem silent for a moment.
  simulation_.run_until([this] { return membership_problems().empty(); }, kSuspicionMax);
  for (const std::string& problem : membership_problems()) oracle_.report("I16", problem);
}

std::vector<std::string> Run::membership_problems() const {
  std::vector<std::string> problems;
  std::set<LayoutVersion> versions;
  for (int i = 0; i < simulation_.node_count(); ++i) {
    const SimNode& at = simulation_.node(i);
    if (at.has_layout()) versions.insert(at.core().layout()->version);
  }
  if (versions.size() > 1) problems.emplace_back("nodes have different layouts at the end");
  for (int i = 0; i < simulation_.node_count(); ++i) {
    for (int j = 0; j < simulation_.node_count(); ++j) {
      const SimNode& at = simulation_.node(i);
      const SimNode& other = simulation_.node(j);
      if (i == j || !at.has_layout() || !other.has_layout()) continue;
      const MemberState* state = at.core().membership().find(other.id());
      const bool is_known = state && state->at.incarnation == other.core().incarnation();
      if (is_known && !at.core().is_suspect(other.id())) continue;
      problems.push_back(other.name() + " is suspect or in an old life at " + at.name());
    }
  }
  return problems;
}

}  // namespace

RunResult run_plan(const Plan& plan, const std::function<bool()>& goes_on) {
  SpareBlocks spare;
  const SpareBlocks::Use use(spare);
  return Run(plan).run(goes_on);
}

}  // namespace dynakv
