#include "dynakv/sim/plan/plan.h"

#include <algorithm>
#include <array>
#include <cstdio>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/sim/decimal_text.h"
#include "dynakv/sim/plan/perturbations.h"
#include "dynakv/sim/plan/plan_buckets.h"
#include "dynakv/sim/plan/plan_faults.h"
#include "dynakv/sim/plan/plan_strong.h"
#include "dynakv/sim/plan/plan_thresholds.h"

namespace dynakv {
namespace {

/// Keys of a plan that has no hundreds of them.
constexpr int kFewKeysMax = 20;

constexpr std::array<std::string_view, 25> kFaultNames = {
    "crash",     "power loss",   "clean stop",     "pause",       "slow",
    "isolate",   "one way",      "split",          "clog",        "reset",
    "disk full", "sync failure", "clock offset",   "clone",       "bridge",
    "ring",      "flap",         "swizzle",        "clock drift", "no room",
    "slow disk", "hung disk",    "restore backup", "damage",      "wipe"};

constexpr std::array<std::string_view, 10> kOperationNames = {"get",
                                                              "put",
                                                              "blind put",
                                                              "delete",
                                                              "overwrite",
                                                              "put if absent",
                                                              "put if unchanged",
                                                              "put after an earlier get",
                                                              "delete after an earlier get",
                                                              "blind delete"};

void draw_cluster(Plan& plan, const PlanLimits& limits, Random random) {
  SimulationOptions& options = plan.simulation;
  options.seed = plan.seed;
  options.node_count = static_cast<int>(random.between(1, 100) <= 60 ? 5 : random.between(3, 9));
  if (options.node_count > limits.node_count_max) options.node_count = 3;
  const int n = random.chance(7, 10) ? 3 : static_cast<int>(random.between(1, 5));
  options.defaults.n = std::min(n, options.node_count);
  const auto draw_size = [&] {
    if (random.chance(6, 10)) return QuorumSize::majority();
    return QuorumSize::count(static_cast<std::int16_t>(random.between(1, options.defaults.n)));
  };
  options.defaults.r = draw_size();
  options.defaults.w = draw_size();
  options.sync_before_effects = !random.chance(1, 5);
  if (random.chance(1, 3)) options.zones = {"dc1/r1", "dc1/r2", "dc2/r1"};
  options.sync_delay_mean = microseconds(random.between(20, 3000));
  options.network.delay_mean = microseconds(random.between(50, 20'000));
  if (random.chance(1, 2)) {
    options.network.model = NetworkModel::hostile;
    options.network.loss_permille = static_cast<std::uint32_t>(random.below(100));
    options.network.repeat_permille = static_cast<std::uint32_t>(random.below(300));
  }
  options.client.timeout = milliseconds(random.between(300, 5000));
  // Small memory, so that some reads go to the disk.
  options.protocol.admission.value_bytes_max = 1u << 20;  // so that exceeding it is cheap
  options.protocol.objects.cache_bytes = random.chance(1, 2) ? 4096 : 64u << 20;
  // Simulated objects have about 100 bytes. So some or all of them count as large.
  if (random.chance(1, 3)) {
    ObjectTableOptions& objects = options.protocol.objects;
    objects.small_bytes_max = random.below(80);
    if (random.chance(2, 3)) objects.cache_item_bytes_max = random.below(80);
  }
}

void draw_availability(Plan& plan, Random random) {
  BucketProperties& defaults = plan.simulation.defaults;
  defaults.mode = random.chance(1, 2) ? QuorumMode::strict : QuorumMode::sloppy;
  defaults.read_repair = static_cast<ReadRepair>(1 + random.below(3));
  ProtocolOptions& options = plan.simulation.protocol;
  options.coordinators.hint_timeout = milliseconds(random.between(50, 1500));
  options.hints.window = 1 + random.below(32);
  options.hints.retry_pause = milliseconds(random.between(100, 3000));
  if (random.chance(1, 6)) options.hints.bytes_max = 300 * random.below(20);
  if (random.chance(1, 6)) options.coordinators.settling_max = 1 + random.below(4);
}

/// Limits so small that a run meets them, and disks so slow that a loss of power finds something.
void draw_limits(Plan& plan, Random random) {
  ProtocolOptions& options = plan.simulation.protocol;
  if (random.chance(1, 8)) options.coordinators.sibling_count_max = 1 + random.below(4);
  if (random.chance(1, 8)) options.admission.in_flight_max = 1 + random.below(4);
  if (random.chance(1, 4)) {
    plan.simulation.sync_delay_mean = milliseconds(random.between(5, 150));
  }
}

void draw_operations(Plan& plan, const PlanLimits& limits, Random random) {
  // Some runs have only writers that read before they write, so that I8 can be checked; some mix.
  const bool blind = random.chance(1, 2);
  const bool overwrites = random.chance(1, 5);
  const bool own_quorums = random.chance(1, 3);
  for (int i = 0; i < limits.operation_count; ++i) {
    PlannedOperation operation;
    operation.at = Instant{random.between(1'000'000'000, limits.length.nanoseconds)};
    operation.client = static_cast<int>(random.below(static_cast<unsigned>(plan.client_count)));
    operation.key = static_cast<int>(random.below(static_cast<unsigned>(plan.key_count)));
    const auto dice = random.below(100);
    if (dice < 45) {
      operation.kind = PlannedKind::get;
    } else if (dice < 80 || !blind) {
      operation.kind = dice % 8 == 0 ? PlannedKind::remove : PlannedKind::put;
    } else {
      operation.kind = PlannedKind::blind_put;
    }
    if (overwrites && random.chance(1, 20)) {
      operation.kind = random.chance(1, 2) ? PlannedKind::overwrite : PlannedKind::if_absent;
    }
    if (own_quorums && random.chance(1, 3)) {
      const int n = plan.simulation.defaults.n;
      operation.quorum = QuorumSize::count(static_cast<std::int16_t>(random.between(1, n)));
    }
    plan.operations.push_back(operation);
  }
  std::stable_sort(plan.operations.begin(), plan.operations.end(),
                   [](const auto& a, const auto& b) { return a.at < b.at; });
}

/// Some writes do not carry what the session would give them.
void draw_chosen_contexts(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.chosen_contexts_percent, 100)) return;
  constexpr std::array kKinds = {PlannedKind::if_context, PlannedKind::if_absent,
                                 PlannedKind::earlier_put, PlannedKind::earlier_remove,
                                 PlannedKind::blind_remove};
  for (PlannedOperation& operation : plan.operations) {
    if (operation.kind == PlannedKind::get || !random.chance(1, 4)) continue;
    operation.kind = kKinds[random.below(kKinds.size())];
  }
}

void draw_confirming_gets(Plan& plan, const PlanLimits& limits, Random random) {
  for (PlannedOperation& operation : plan.operations) {
    if (operation.kind != PlannedKind::get) continue;
    operation.confirms_absence = random.chance(limits.confirming_gets_percent, 100);
  }
}

/// Some lifetimes end within the run, and some long after it.
void draw_lifetimes(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.lifetimes_percent, 100)) return;
  for (PlannedOperation& operation : plan.operations) {
    if (operation.kind == PlannedKind::get || is_remove(operation.kind)) continue;
    if (!random.chance(1, 3)) continue;
    operation.ttl = random.chance(2, 3) ? milliseconds(random.between(1, 20'000)) : seconds(86'400);
  }
}

/// One key takes most of the load, so that the others are silent for long.
void draw_hot_key(Plan& plan, Random random) {
  if (!random.chance(1, 5)) return;
  for (PlannedOperation& operation : plan.operations) {
    if (random.chance(9, 10)) operation.key = 0;
  }
}

/// Equally many copies in each datacenter, far apart from each other.
void draw_datacenters(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.datacenters_percent, 100)) return;
  SimulationOptions& options = plan.simulation;
  plan.datacenter_count = options.node_count >= 6 && random.chance(1, 3) ? 3 : 2;
  const int copies_max = std::min(kReplicasMax, options.node_count) / plan.datacenter_count;
  BucketProperties& bucket = options.defaults;
  bucket.n = plan.datacenter_count * static_cast<int>(random.between(1, copies_max));
  if (!bucket.r.resolve(bucket.n)) bucket.r = QuorumSize::majority();
  if (!bucket.w.resolve(bucket.n)) bucket.w = QuorumSize::majority();
  options.zones.clear();
  for (int i = 0; i < options.node_count; ++i) {
    const std::string rack = std::to_string(i / plan.datacenter_count % 2);
    options.zones.push_back(datacenter_name(plan, i) + "/r" + rack);
  }
  options.network.distance = milliseconds(random.between(0, 80));
  for (PlannedOperation& operation : plan.operations) {
    if (random.chance(1, 2)) operation.quorum = QuorumSize::local_majority();
    if (random.chance(1, 8)) operation.quorum = QuorumSize::each_majority();
    if (operation.quorum.is_default() || operation.quorum.resolve(bucket.n)) continue;
    operation.quorum = QuorumSize::bucket_default();
  }
  if (random.chance(1, 2))
    options.network.shared_bytes_per_second = random.between(200'000, 2'000'000);
}

/// Now and then several at a time, by clients that do not know of each other.
void draw_layout_changes(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.layout_changes_percent, 100)) return;
  const std::int64_t end = plan.length.nanoseconds;
  for (std::int64_t i = random.between(1, 12); i > 0; --i) {
    const bool is_with_last = !plan.layout_changes.empty() && random.chance(1, 3);
    const Instant at = is_with_last ? plan.layout_changes.back().at + milliseconds(random.below(50))
                                    : Instant{random.between(1'000'000'000, end)};
    const auto client = random.below(static_cast<unsigned>(plan.client_count));
    plan.layout_changes.push_back({.at = at, .client = static_cast<int>(client)});
  }
}

/// Some client makes it at some time.
PlannedChange draw_change(const Plan& plan, Random& random) {
  PlannedChange change;
  change.at = Instant{random.between(1'000'000'000, plan.length.nanoseconds)};
  change.client = static_cast<int>(random.below(static_cast<unsigned>(plan.client_count)));
  return change;
}

void draw_slot_moves(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.slot_moves_percent, 100)) return;
  for (std::int64_t i = random.between(1, 5); i > 0; --i) {
    PlannedChange change = draw_change(plan, random);
    change.moved_percent = static_cast<std::uint32_t>(random.between(1, 100));
    change.seed = random.next();
    plan.layout_changes.push_back(change);
  }
}

void draw_resizes(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.resizes_percent, 100)) return;
  for (std::int64_t i = random.between(1, 4); i > 0; --i) {
    PlannedChange change = draw_change(plan, random);
    change.is_resize = true;
    change.seed = random.next();
    plan.layout_changes.push_back(change);
  }
}

void draw_quorum_steps(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.quorum_steps_percent, 100)) return;
  if (plan.may_lose_data() || plan.datacenter_count > 0) return;
  for (std::int64_t i = random.between(4, 12); i > 0; --i) {
    PlannedChange change = draw_change(plan, random);
    change.is_quorum_step = true;
    change.seed = random.next();
    plan.layout_changes.push_back(change);
  }
}

void draw_kind_change(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.kind_changes_percent, 100)) return;
  plan.kind_change_at = Instant{random.between(1'000'000'000, plan.length.nanoseconds)};
}

void draw_scans(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.scans_percent, 100)) return;
  for (std::int64_t i = random.between(1, 10); i > 0; --i) {
    PlannedScan scan;
    scan.at = Instant{random.between(1'000'000'000, plan.length.nanoseconds)};
    scan.client = static_cast<int>(random.below(static_cast<unsigned>(plan.client_count)));
    scan.key = static_cast<int>(random.below(static_cast<unsigned>(plan.key_count)));
    plan.scans.push_back(scan);
  }
}

/// Pages and the parts of large leaves are often tiny, so that they end between any two items.
void draw_collections(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.collections_percent, 100)) return;
  plan.collection_count = static_cast<int>(random.between(1, 3));
  ProtocolOptions& options = plan.simulation.protocol;
  if (random.chance(2, 3)) options.scans.range_record_count = 1 + random.below(6);
  if (random.chance(1, 2))
    options.anti_entropy.object_count = 2 + random.below(static_cast<unsigned>(plan.key_count));
  for (const PlannedOperation& operation : plan.operations) {
    if (!random.chance(1, 10)) continue;
    PlannedRange range{.at = operation.at, .client = operation.client, .key = operation.key};
    range.starts_at_key = random.chance(1, 3);
    range.is_reversed = random.chance(1, 2);
    range.page_size = static_cast<std::uint32_t>(random.between(1, random.chance(1, 2) ? 4 : 50));
    range.quorum = operation.quorum;
    plan.ranges.push_back(range);
  }
}

/// A node whose disk is lost stays away so long that an operator gives its places to others.
void draw_dead_members(Plan& plan, const PlanLimits& limits, Random random) {
  for (PlannedFault& fault : plan.faults) {
    if (fault.kind != FaultKind::wipe || !random.chance(limits.called_dead_percent, 100)) continue;
    PlannedChange change;
    change.at = fault.at + milliseconds(random.between(1, 5000));
    change.client = static_cast<int>(random.below(static_cast<unsigned>(plan.client_count)));
    change.dead = fault.a;
    change.seed = random.next();
    plan.layout_changes.push_back(change);
    fault.lasts = std::max(fault.lasts, change.at - fault.at + milliseconds(random.below(10'000)));
  }
}

void draw_hostile_client(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.hostile_client_percent, 100)) return;
  plan.hostile_connection_count = static_cast<int>(random.between(10, 200));
}

void draw_write_path(CoordinatorOptions& options, const Random& random) {
  Random batches = random.stream("batches");
  if (batches.chance(1, 4)) options.batch_size_max = 1 + batches.below(3);
}

/// Simulated stores are tiny, so some count as large, and their journals wrap around often.
void draw_summaries(Plan& plan, Random random) {
  if (!random.chance(1, 3)) return;
  SummaryOptions& options = plan.simulation.protocol.summaries;
  options.object_count_min = random.below(4);
  options.journal_bytes_min = std::size_t{32'768} << random.below(6);
}

std::string at_text(Instant at) {
  char text[32];
  std::snprintf(text, sizeof(text), "%10s ms",
                decimal_text(static_cast<double>(at.nanoseconds) / 1e6, 3).c_str());
  return text;
}

/// The first names of one slot. Found once for all plans: of 16,384 names, one is in it.
const std::array<Bytes, kFewKeysMax>& names_of_one_slot() {
  static const auto found = [] {
    std::array<Bytes, kFewKeysMax> names;
    const Slot shared = slot_of(token_of_key("k0"));
    int i = 0;
    for (Bytes& name : names) {
      do {
        name = "k" + std::to_string(i++);
      } while (slot_of(token_of_key(name)) != shared);
    }
    return names;
  }();
  return found;
}

Bytes key_name(const Plan& plan, int key) {
  if (!plan.keys_share_slot) return "k" + std::to_string(key);
  return names_of_one_slot().at(static_cast<std::size_t>(key));
}

int bucket_count(const Plan& plan) { return 1 + static_cast<int>(plan.simulation.buckets.size()); }

/// REQUIRES: the key is not in the default bucket.
auto other_bucket(const Plan& plan, int key) {
  return std::next(plan.simulation.buckets.begin(), key % bucket_count(plan) - 1);
}

std::string bucket_text(const BucketProperties& bucket) {
  return "N=" + std::to_string(bucket.n) + " R=" + bucket.r.text() + " W=" + bucket.w.text() +
         (bucket.mode == QuorumMode::strict ? " strict" : " sloppy") +
         (bucket.kind == ObjectKind::last_write_wins ? " lww" : "");
}

}  // namespace

std::string_view fault_name(FaultKind kind) { return kFaultNames[static_cast<std::size_t>(kind)]; }

std::string_view operation_name(PlannedKind kind) {
  return kOperationNames[static_cast<std::size_t>(kind)];
}

std::string SimKey::text() const {
  if (!is_item_keyspace(bucket)) return bucket == kDefaultBucket ? name : bucket + "/" + name;
  const auto [partition_key, sort_key] = split_item_key(name);
  const SimKey collection{Bytes(partition_key), Bytes(bucket_of_keyspace(bucket))};
  return collection.text() + "[" + Bytes(sort_key) + "]";
}

SimKey key_of(const Plan& plan, int key) {
  const int count = bucket_count(plan);
  const bool is_in_default = key % count == 0;
  Bytes bucket = is_in_default ? Bytes(kDefaultBucket) : other_bucket(plan, key)->first;
  const int number = key / count;
  // Every fifth key stays plain.
  if (plan.collection_count == 0 || number % 5 == 4 ||
      !traits_of(bucket_of(plan, key).kind).is_reaped) {
    return {key_name(plan, number), std::move(bucket)};
  }
  return {item_key(key_name(plan, number % plan.collection_count), "i" + std::to_string(number)),
          item_keyspace_of(bucket)};
}

const BucketProperties& bucket_of(const Plan& plan, int key) {
  const bool is_in_default = key % bucket_count(plan) == 0;
  return is_in_default ? plan.simulation.defaults : other_bucket(plan, key)->second;
}

BytesView written_bucket_of(const Body& body) {
  if (const auto* get = get_if<GetRequest>(&body)) return get->head.bucket;
  if (const auto* write = get_if<WriteRequest>(&body)) return write->head.bucket;
  if (const auto* put = get_if<ReplicaPut>(&body)) return put->envelope.bucket;
  if (const auto* put = get_if<RelayedPut>(&body)) return put->envelope.bucket;
  if (const auto* hint = get_if<HintPut>(&body)) return hint->envelope.bucket;
  return {};
}

bool Plan::may_lose_data() const {
  const auto loses = [this](const PlannedFault& fault) {
    const bool loses_unsynced =
        fault.kind == FaultKind::power_loss || fault.kind == FaultKind::sync_failure;
    return loses_data(fault.kind) || (loses_unsynced && !simulation.sync_before_effects);
  };
  return exceeds_loss_budget || std::ranges::any_of(faults, loses);
}

std::string datacenter_name(const Plan& plan, int index) {
  return "dc" + std::to_string(1 + index % plan.datacenter_count);
}

Plan draw_plan(std::uint64_t seed, const PlanLimits& limits) {
  const Random random(seed);
  Plan plan;
  plan.seed = seed;
  plan.length = limits.length;
  plan.partitions_end_together = limits.partitions_end_together;
  plan.client_count = limits.client_count;
  plan.key_count = static_cast<int>(random.stream("keys").between(1, kFewKeysMax));
  plan.keys_share_slot = random.stream("slots").chance(1, 2);
  Random many_keys = random.stream("many keys");
  if (many_keys.chance(limits.many_keys_percent, 100)) {
    plan.key_count = static_cast<int>(many_keys.between(100, 1000));
    plan.keys_share_slot = false;
  }
  draw_cluster(plan, limits, random.stream("cluster"));
  draw_availability(plan, random.stream("availability"));
  draw_limits(plan, random.stream("limits"));
  draw_operations(plan, limits, random.stream("operations"));
  draw_hot_key(plan, random.stream("hot key"));
  draw_chosen_contexts(plan, limits, random.stream("chosen contexts"));
  draw_lifetimes(plan, limits, random.stream("lifetimes"));
  draw_confirming_gets(plan, limits, random.stream("confirming gets"));
  draw_datacenters(plan, limits, random.stream("datacenters"));
  draw_buckets(plan, limits, random.stream("buckets"));
  draw_all_faults(plan, limits, random);
  draw_layout_changes(plan, limits, random.stream("layout changes"));
  draw_slot_moves(plan, limits, random.stream("slot moves"));
  draw_resizes(plan, limits, random.stream("resizes"));
  draw_dead_members(plan, limits, random.stream("dead members"));
  draw_quorum_steps(plan, limits, random.stream("quorum steps"));
  draw_scans(plan, limits, random.stream("scans"));
  draw_kind_change(plan, limits, random.stream("kinds"));
  Random releases = random.stream("releases");
  if (releases.chance(limits.mixed_releases_percent, 100)) {
    for (int i = 0; i < plan.simulation.node_count; ++i) {
      const bool is_old = releases.chance(1, 2);
      plan.simulation.wire_versions.push_back(is_old ? kWireVersionOldest : kWireVersion);
    }
  }
  Random clears = random.stream("clears");
  if (clears.chance(limits.clears_percent, 100)) {
    for (std::int64_t left = clears.between(1, 4); left > 0; --left) {
      plan.clears.push_back(Instant{clears.between(1'000'000'000, plan.length.nanoseconds)});
    }
    // A slow erasure overlaps with writes and crashes.
    if (clears.chance(2, 3)) plan.simulation.protocol.erasure = {1, milliseconds(500)};
  }
  draw_collections(plan, limits, random.stream("collections"));
  if (random.stream("data types").chance(limits.typed_percent, 100)) {
    plan.typed_operation_count = limits.operation_count / 2;
    if (Random splits = random.stream("repeated splits"); splits.chance(1, 2)) {
      add_repeated_splits(plan, splits);
    }
  }
  if (random.stream("front ends").chance(limits.frontends_percent, 100)) {
    plan.frontend_connection_count = limits.operation_count / 30;
  }
  draw_strong_buckets(plan, limits, random.stream("strong buckets"));
  if (plan.simulation.network.model == NetworkModel::stream &&
      random.stream("watchers").chance(limits.watchers_percent, 100)) {
    plan.watcher_count = 6;
    plan.simulation.network.orders_simultaneous = true;
  }
  plan.has_feeds = plan.simulation.wire_versions.empty() &&
                   random.stream("feeds").chance(limits.feeds_percent, 100);
  plan.has_indexes = plan.simulation.wire_versions.empty() &&
                     random.stream("indexes").chance(limits.indexes_percent, 100);
  if (plan.has_feeds && plan.simulation.network.model == NetworkModel::stream) {
    plan.simulation.network.orders_simultaneous = true;
  }
  plan.simulation.clients_are_told =
      !random.stream("told").chance(limits.untold_clients_percent, 100);
  plan.simulation.protocol.anti_entropy.is_on =
      !random.stream("anti-entropy").chance(limits.no_anti_entropy_percent, 100);
  draw_hostile_client(plan, limits, random.stream("hostile clients"));
  if (random.stream("perturbed").chance(limits.perturbed_percent, 100)) {
    plan.perturbations = draw_perturbations(random.stream("perturbations"));
  }
  draw_write_path(plan.simulation.protocol.coordinators, random);
  draw_summaries(plan, random.stream("summaries"));
  draw_thresholds(plan, limits, random.stream("thresholds"));
  draw_small_disks(plan, limits, random.stream("small disks"));
  plan.wants_real_store = random.stream("real store").chance(1, 10);
  return plan;
}

std::string describe(const PlannedFault& fault) {
  std::string text = at_text(fault.at) + "  fault  " + std::string(fault_name(fault.kind));
  text += " a=" + std::to_string(fault.a) + " b=" + std::to_string(fault.b);
  text += " amount=" + std::to_string(fault.amount);
  return text + " lasts=" + std::to_string(fault.lasts.milliseconds()) + "ms";
}

std::string describe_setup(const Plan& plan) {
  const SimulationOptions& options = plan.simulation;
  const bool hostile = options.network.model == NetworkModel::hostile;
  std::string odd;
  for (const std::size_t site : plan.perturbations) {
    odd += (odd.empty() ? " perturbed: " : ", ") + std::string(perturbation_sites()[site].name);
  }
  for (const auto& [node, bytes] : plan.disk_capacities) {
    odd += " disk of n" + std::to_string(node) + "=" + std::to_string(bytes);
  }
  std::string buckets;
  for (const auto& [name, bucket] : options.buckets) {
    buckets += ", " + name + ": " + bucket_text(bucket);
  }
  if (!buckets.empty()) buckets += ",";
  return "nodes=" + std::to_string(options.node_count) +
         (plan.datacenter_count > 0
              ? " datacenters=" + std::to_string(plan.datacenter_count) +
                    " distance=" + std::to_string(options.network.distance.milliseconds()) + "ms"
              : "") +
         " " + bucket_text(options.defaults) + buckets + (hostile ? " hostile" : " stream") +
         (options.sync_before_effects ? " group" : " os") + (options.store ? " rocksdb" : "") +
         (options.protocol.summaries.object_count_min < 100 ? " saved trees" : "") +
         (plan.has_small_thresholds ? " small thresholds" : "") +
         " clients=" + std::to_string(plan.client_count) +
         (options.clients_are_told ? "" : " (untold)") +
         (options.protocol.anti_entropy.is_on ? "" : " no anti-entropy") +
         " keys=" + std::to_string(plan.key_count) +
         " operations=" + std::to_string(plan.operations.size()) +
         " faults=" + std::to_string(plan.faults.size()) +
         (plan.layout_changes.empty()
              ? ""
              : " layout changes=" + std::to_string(plan.layout_changes.size())) +
         (plan.hostile_connection_count > 0 ? " hostile client" : "") +
         (options.wire_versions.empty() ? "" : " mixed releases") +
         (plan.kind_change_at ? " conflict policy changes" : "") +
         (plan.clears.empty() ? "" : " clears=" + std::to_string(plan.clears.size())) +
         (plan.typed_operation_count > 0 ? " data types" : "") +
         (plan.strong_operation_count > 0 ? " strong buckets" : "") +
         (plan.watcher_count > 0 ? " watchers" : "") + (plan.has_feeds ? " feeds" : "") +
         (plan.has_indexes ? " indexes" : "") + (plan.has_frontends() ? " front ends" : "") +
         (plan.scans.empty() ? "" : " scans=" + std::to_string(plan.scans.size())) +
         (plan.collection_count == 0 ? "" : " ranges=" + std::to_string(plan.ranges.size())) +
         (plan.exceeds_loss_budget ? " beyond the loss budget" : "") + odd;
}

}  // namespace dynakv
