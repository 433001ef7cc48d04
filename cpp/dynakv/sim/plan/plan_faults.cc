#include "dynakv/sim/plan/plan_faults.h"

#include <algorithm>
#include <numeric>
#include <vector>

namespace dynakv {
namespace {

constexpr int kLastHarmless = static_cast<int>(FaultKind::hung_disk);

/// The smallest write quorum that any operation asks for: one less nodes may lose data (I1).
int smallest_w(const Plan& plan) {
  const auto size_of = [&](QuorumSize w, const BucketProperties& bucket) {
    if (!w.is_by_datacenter()) return w.resolve(bucket.n).value_or(bucket.n);
    const bool is_even = bucket.n % plan.datacenter_count == 0;
    return is_even ? bucket.n / plan.datacenter_count / 2 + 1 : 1;
  };
  int smallest = size_of(plan.simulation.defaults.w, plan.simulation.defaults);
  for (const auto& [name, bucket] : plan.simulation.buckets) {
    smallest = std::min(smallest, size_of(bucket.w, bucket));
  }
  for (const PlannedOperation& operation : plan.operations) {
    if (operation.kind == PlannedKind::get || operation.quorum.is_default()) continue;
    const BucketProperties& bucket = bucket_of(plan, operation.key);
    smallest = std::min(smallest, size_of(operation.quorum, bucket));
  }
  return smallest;
}

PlannedFault draw_fault(const Plan& plan, FaultKind kind, Random& random) {
  const int nodes = plan.simulation.node_count;
  PlannedFault fault;
  fault.kind = kind;
  fault.at = Instant{random.between(2'000'000'000, plan.length.nanoseconds * 9 / 10)};
  fault.a = static_cast<int>(random.below(static_cast<unsigned>(nodes)));
  fault.b = static_cast<int>(random.below(static_cast<unsigned>(nodes + plan.client_count)));
  fault.lasts =
      milliseconds(random.chance(1, 3) ? random.between(10, 800) : random.between(500, 15'000));
  switch (kind) {
    case FaultKind::slow:
    case FaultKind::slow_disk:
      fault.amount = random.between(10, 1000);
      break;
    case FaultKind::split:
    case FaultKind::bridge:
    case FaultKind::swizzle:
      fault.amount = random.between(1, (std::int64_t{1} << nodes) - 2);
      break;
    case FaultKind::flap:
      fault.amount = random.between(50, 4000);
      break;
    case FaultKind::clock_drift:
      fault.amount = random.between(-50'000, 50'000);
      break;
    case FaultKind::no_room:
      fault.amount = random.chance(1, 3) ? 0 : random.between(1, 40'000);
      break;
    case FaultKind::clock_offset:
      fault.amount = random.between(-600'000, 600'000);
      break;
    case FaultKind::damage:
      fault.amount = random.between(1, 8);
      break;
    case FaultKind::restore_backup:
      fault.amount = random.between(100, 20'000);
      break;
    default:
      break;
  }
  return fault;
}

/// What makes a node of this plan lose what it had acknowledged.
std::vector<FaultKind> losses_of(const Plan& plan) {
  std::vector<FaultKind> losses = {FaultKind::restore_backup, FaultKind::damage, FaultKind::wipe};
  if (!plan.simulation.sync_before_effects) {
    losses.push_back(FaultKind::power_loss);
    losses.push_back(FaultKind::sync_failure);
  }
  return losses;
}

void finish_faults(Plan& plan) {
  if (plan.has(FaultKind::damage)) {
    plan.simulation.protocol.objects.cache_bytes = 0;  // memory would hide the damage
  }
  std::stable_sort(plan.faults.begin(), plan.faults.end(),
                   [](const auto& a, const auto& b) { return a.at < b.at; });
}

void draw_faults(Plan& plan, const PlanLimits& limits, Random random) {
  const auto mode = random.below(10);
  if (mode == 0) return;  // One run in ten has no fault at all.
  std::vector<FaultKind> kinds;
  for (int k = 0; k < static_cast<int>(FaultKind::clone); ++k) {
    if (random.chance(1, 2)) kinds.push_back(static_cast<FaultKind>(k));
  }
  const bool unsynced = !plan.simulation.sync_before_effects;
  // Where effects do not wait for syncs, these lose acknowledged writes: they count among the
  // losses below.
  if (unsynced) {
    std::erase(kinds, FaultKind::power_loss);
    std::erase(kinds, FaultKind::sync_failure);
  }
  const bool is_recorded = limits.single_kind_percent == 0;
  if (is_recorded && mode == 1 && kinds.size() > 1) kinds.resize(1);
  const auto count = static_cast<int>(random.between(1, 2 * limits.fault_count_mean));
  for (int i = 0; i < count && !kinds.empty(); ++i) {
    plan.faults.push_back(draw_fault(plan, kinds[random.below(kinds.size())], random));
  }
  const int budget = smallest_w(plan) - 1;
  if (budget > 0 && random.chance(1, 2)) {
    const std::vector<FaultKind> losses = losses_of(plan);
    const auto victim =
        static_cast<int>(random.below(static_cast<unsigned>(plan.simulation.node_count)));
    for (std::int64_t i = 1 + random.below(4); i > 0; --i) {
      PlannedFault fault = draw_fault(plan, losses[random.below(losses.size())], random);
      fault.a = victim;
      plan.faults.push_back(fault);
    }
  }
  finish_faults(plan);
}

/// From a stream of their own: other faults stay where they were before there were clones.
void draw_clones(Plan& plan, Random random) {
  if (plan.faults.empty() || !random.chance(1, 4)) return;
  // Without syncs a disk's image lacks what was acknowledged.
  const std::int64_t last_source = plan.simulation.sync_before_effects ? 2 : 1;
  for (std::int64_t i = random.between(1, 3); i > 0; --i) {
    PlannedFault fault = draw_fault(plan, FaultKind::clone, random);
    fault.amount = random.between(0, last_source);
    plan.faults.push_back(fault);
  }
  finish_faults(plan);
}

/// From a stream of their own too: partitions of the stranger kinds, and clocks that run wrong.
void draw_strange_faults(Plan& plan, Random random) {
  if (plan.faults.empty() || !random.chance(1, 3)) return;
  const auto first = static_cast<std::int64_t>(FaultKind::bridge);
  const auto last = static_cast<std::int64_t>(FaultKind::clock_drift);
  for (std::int64_t i = random.between(1, 4); i > 0; --i) {
    const auto kind = static_cast<FaultKind>(random.between(first, last));
    plan.faults.push_back(draw_fault(plan, kind, random));
  }
  finish_faults(plan);
}

/// From a stream of their own too.
void draw_full_disks(Plan& plan, const PlanLimits& limits, Random random) {
  if (plan.faults.empty() || !random.chance(limits.no_room_percent, 100)) return;
  for (std::int64_t i = random.between(1, 4); i > 0; --i) {
    plan.faults.push_back(draw_fault(plan, FaultKind::no_room, random));
  }
  finish_faults(plan);
}

void draw_sick_disks(Plan& plan, const PlanLimits& limits, Random random) {
  if (plan.faults.empty() || !random.chance(limits.sick_disks_percent, 100)) return;
  for (std::int64_t i = random.between(1, 4); i > 0; --i) {
    const FaultKind kind = random.chance(1, 2) ? FaultKind::slow_disk : FaultKind::hung_disk;
    plan.faults.push_back(draw_fault(plan, kind, random));
  }
  finish_faults(plan);
}

/// All disks fill up within moments of each other, so that a quorum needs full owners. Half of the
/// time only one loses its spare space, so that the others can decide what it cannot store.
void draw_full_clusters(Plan& plan, const PlanLimits& limits, Random random) {
  if (plan.faults.empty() || !random.chance(limits.full_cluster_percent, 100)) return;
  for (std::int64_t i = random.between(1, 2); i > 0; --i) {
    PlannedFault first = draw_fault(plan, FaultKind::disk_full, random);
    first.lasts = milliseconds(random.between(2000, 12'000));
    const bool is_one_fuller = random.chance(1, 2);
    for (int node = 0; node < plan.simulation.node_count; ++node) {
      PlannedFault& fault = plan.faults.emplace_back(first);
      fault.a = node;
      fault.at = fault.at + milliseconds(random.between(0, 300));
      fault.amount = random.between(node == first.a ? 1 : 0, 2);
      if (is_one_fuller && node != first.a) fault.amount = 0;
    }
  }
  finish_faults(plan);
}

void draw_fill_depths(Plan& plan, const PlanLimits& limits, Random random) {
  for (PlannedFault& fault : plan.faults) {
    if (fault.kind != FaultKind::disk_full) continue;
    if (random.chance(limits.deep_fill_percent, 100)) fault.amount = random.between(1, 2);
  }
}

/// From a stream of their own too: a node is wiped again before all others have heard that it came
/// back from the first time.
void draw_second_wipes(Plan& plan, const PlanLimits& limits, Random random) {
  std::vector<PlannedFault> wipes;
  for (const PlannedFault& fault : plan.faults) {
    if (fault.kind != FaultKind::wipe) continue;
    if (!random.chance(limits.second_wipe_percent, 100)) continue;
    wipes.push_back(fault);
    wipes.back().at = fault.at + fault.lasts + milliseconds(random.between(50, 8000));
    wipes.back().lasts = milliseconds(random.between(50, 2000));
  }
  plan.faults.insert(plan.faults.end(), wipes.begin(), wipes.end());
  finish_faults(plan);
}

/// From a stream of their own too: a wiped node reaches no peer at its first start, and is killed
/// and started again.
void draw_isolated_first_starts(Plan& plan, const PlanLimits& limits, Random random) {
  std::vector<PlannedFault> added;
  for (const PlannedFault& wipe : plan.faults) {
    if (wipe.kind != FaultKind::wipe || !random.chance(limits.second_wipe_percent, 100)) continue;
    PlannedFault crash = wipe;
    crash.kind = FaultKind::crash;
    crash.at = wipe.at + wipe.lasts + milliseconds(random.between(50, 3000));
    crash.lasts = milliseconds(random.between(50, 2000));
    PlannedFault isolation = wipe;
    isolation.kind = FaultKind::isolate;
    isolation.lasts = crash.at - wipe.at + milliseconds(1);
    added.insert(added.end(), {isolation, crash});
  }
  plan.faults.insert(plan.faults.end(), added.begin(), added.end());
  finish_faults(plan);
}

/// From a stream of their own too: while a node forgets, another one that may have what it lacks is
/// cut off, and in some plans all the rest were until then. So nodes that know of the old life hear
/// of the new one, and recoveries begin from copies that are behind.
void draw_absent_witnesses(Plan& plan, const PlanLimits& limits, Random random) {
  const int nodes = plan.simulation.node_count;
  std::vector<PlannedFault> absences;
  const auto be_absent = [&](std::int64_t group, Instant from, Instant until) {
    PlannedFault absence;
    absence.kind = FaultKind::split;
    absence.at = from;
    absence.amount = group;
    absence.lasts = until - from;
    absences.push_back(absence);
  };
  for (const PlannedFault& fault : plan.faults) {
    if (fault.kind != FaultKind::restore_backup && fault.kind != FaultKind::wipe) continue;
    if (!random.chance(limits.absent_witness_percent, 100)) continue;
    const auto distance = 1 + static_cast<int>(random.below(static_cast<unsigned>(nodes - 1)));
    const std::int64_t victim = std::int64_t{1} << fault.a;
    const std::int64_t witness = std::int64_t{1} << (fault.a + distance) % nodes;
    const std::int64_t rest = (std::int64_t{1} << nodes) - 1 - victim - witness;
    const Instant cut = fault.at - milliseconds(random.between(1, 500));
    const Instant back = fault.at + fault.lasts + milliseconds(random.between(500, 30'000));
    be_absent(witness, cut, back);
    if (random.chance(1, 2)) be_absent(rest, cut - milliseconds(random.between(100, 1500)), cut);
  }
  plan.faults.insert(plan.faults.end(), absences.begin(), absences.end());
  finish_faults(plan);
}

/// From a stream of their own too: while a node is silent, another is stopped properly. What it
/// coordinates then has reached W owners, and not yet the silent one (B45).
void draw_hasty_stops(Plan& plan, const PlanLimits& limits, Random random) {
  const int nodes = plan.simulation.node_count;
  std::vector<PlannedFault> stops;
  for (const PlannedFault& fault : plan.faults) {
    const bool is_silence = fault.kind == FaultKind::pause || fault.kind == FaultKind::isolate ||
                            fault.kind == FaultKind::clog;
    if (!is_silence || !random.chance(limits.hasty_stop_percent, 100)) continue;
    PlannedFault stop;
    stop.kind = FaultKind::clean_stop;
    stop.at = fault.at + milliseconds(random.between(10, 800));
    stop.a =
        (fault.a + 1 + static_cast<int>(random.below(static_cast<unsigned>(nodes - 1)))) % nodes;
    stop.amount = random.chance(1, 2) ? random.between(1, 1000) : 0;
    stop.lasts = milliseconds(random.between(100, 5000));
    stops.push_back(stop);
  }
  plan.faults.insert(plan.faults.end(), stops.begin(), stops.end());
  finish_faults(plan);
}

/// From a stream of their own too: clocks in another time zone, or without a battery.
void draw_hours_off(Plan& plan, const PlanLimits& limits, Random random) {
  constexpr std::int64_t kHoursOffMax = 30;
  for (PlannedFault& fault : plan.faults) {
    if (fault.kind != FaultKind::clock_offset) continue;
    if (!random.chance(limits.hours_off_percent, 100)) continue;
    fault.amount = random.between(-kHoursOffMax, kHoursOffMax) * 3'600'000;
  }
}

/// Some plans keep a single kind of what they drew, each as likely as any other.
void keep_single_kind(Plan& plan, const PlanLimits& limits, Random random) {
  if (plan.faults.empty() || !random.chance(limits.single_kind_percent, 100)) return;
  std::vector<FaultKind> kinds;
  for (const PlannedFault& fault : plan.faults) kinds.push_back(fault.kind);
  std::sort(kinds.begin(), kinds.end());
  kinds.erase(std::unique(kinds.begin(), kinds.end()), kinds.end());
  const FaultKind kept = kinds[random.below(kinds.size())];
  std::erase_if(plan.faults, [kept](const auto& fault) { return fault.kind != kept; });
}

/// From a stream of their own too: losses on any nodes, close together in some plans, so that
/// acknowledged writes lose all their holders.
void draw_excess_losses(Plan& plan, const PlanLimits& limits, Random random) {
  if (plan.faults.empty() || !random.chance(limits.excess_loss_percent, 100)) return;
  plan.exceeds_loss_budget = true;
  std::vector<FaultKind> losses = losses_of(plan);
  // What shows a node that it was rolled back is that others have seen more of it. If all of those
  // may forget it too, a backup that is put back in place repeats dots, and no node can tell.
  std::erase(losses, FaultKind::restore_backup);
  std::erase_if(plan.faults,
                [](const auto& fault) { return fault.kind == FaultKind::restore_backup; });
  const bool is_burst = random.chance(1, 2);
  const Instant burst{random.between(2'000'000'000, plan.length.nanoseconds * 8 / 10)};
  for (std::int64_t i = random.between(2, 12); i > 0; --i) {
    PlannedFault fault = draw_fault(plan, losses[random.below(losses.size())], random);
    if (is_burst) fault.at = burst + milliseconds(random.between(0, 2000));
    plan.faults.push_back(fault);
  }
  finish_faults(plan);
}

}  // namespace

bool loses_data(FaultKind kind) { return static_cast<int>(kind) > kLastHarmless; }

void add_repeated_splits(Plan& plan, Random random) {
  std::vector<int> nodes(static_cast<std::size_t>(plan.simulation.node_count));
  if (nodes.size() < 3) return;
  std::iota(nodes.begin(), nodes.end(), 0);
  for (Instant at = Instant{} + seconds(2); at - Instant{} < plan.length * 4 / 5;) {
    PlannedFault split{.at = at, .kind = FaultKind::split};
    random.shuffle(nodes);
    for (std::size_t i = 0; i < (nodes.size() + 1) / 2; ++i) {
      split.amount |= std::int64_t{1} << nodes[i];
    }
    split.lasts = milliseconds(random.between(4000, 9000));
    plan.faults.push_back(split);
    at = at + split.lasts + milliseconds(random.between(500, 2500));
  }
  finish_faults(plan);
}

void draw_small_disks(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.small_disks_percent, 100)) return;
  // Without faults, every read and delete must succeed.
  if (random.chance(1, 3)) {
    plan.faults.clear();
    plan.perturbations.clear();
    plan.hostile_connection_count = 0;
    plan.simulation.sync_delay_mean = SimulationOptions().sync_delay_mean;
  }
  const std::int64_t key_count = plan.key_count + (plan.strong_operation_count > 0 ? 40 : 0);
  const std::int64_t bytes = key_count * random.between(10, 150);
  const bool are_all_small = random.chance(1, 2);
  for (int node = 0; node < plan.simulation.node_count; ++node) {
    if (!are_all_small && random.chance(1, 2)) continue;
    plan.disk_capacities[node] = static_cast<std::size_t>(random.between(bytes / 2, bytes));
  }
}

void draw_all_faults(Plan& plan, const PlanLimits& limits, const Random& random) {
  draw_faults(plan, limits, random.stream("faults"));
  draw_clones(plan, random.stream("clones"));
  draw_strange_faults(plan, random.stream("strange faults"));
  draw_full_disks(plan, limits, random.stream("full disks"));
  draw_sick_disks(plan, limits, random.stream("sick disks"));
  draw_fill_depths(plan, limits, random.stream("fill depths"));
  draw_full_clusters(plan, limits, random.stream("full clusters"));
  draw_second_wipes(plan, limits, random.stream("second wipes"));
  draw_absent_witnesses(plan, limits, random.stream("absent witnesses"));
  draw_hasty_stops(plan, limits, random.stream("hasty stops"));
  draw_hours_off(plan, limits, random.stream("hours off"));
  draw_isolated_first_starts(plan, limits, random.stream("isolated first starts"));
  keep_single_kind(plan, limits, random.stream("single kind"));
  draw_excess_losses(plan, limits, random.stream("excess losses"));
}

}  // namespace dynakv
