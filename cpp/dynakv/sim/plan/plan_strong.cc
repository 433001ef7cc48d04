#include "dynakv/sim/plan/plan_strong.h"

#include <algorithm>

#include "dynakv/protocol/messages/replication/strong_messages.h"

namespace dynakv {
namespace {

constexpr std::uint64_t kSmallHeadBytesMax = 120;

}  // namespace

PlanLimits strong_plan_limits() {
  PlanLimits limits;
  limits.operation_count = 10;
  limits.length = seconds(20);
  limits.client_count = 3;
  limits.node_count_max = 5;
  limits.fault_count_mean = 13;
  limits.many_keys_percent = limits.hostile_client_percent = limits.more_buckets_percent = 0;
  limits.scans_percent = limits.collections_percent = 0;
  limits.kind_changes_percent = limits.clears_percent = limits.quorum_steps_percent = 0;
  limits.typed_percent = limits.frontends_percent = 0;
  limits.resizes_percent = limits.watchers_percent = 30;
  limits.small_thresholds_percent = 67;
  limits.full_cluster_percent = 20;
  limits.strong_percent = 100;
  limits.is_strong_only = true;
  return limits;
}

void draw_strong_buckets(Plan& plan, const PlanLimits& limits, Random random) {
  SimulationOptions& simulation = plan.simulation;
  if (!random.chance(limits.strong_percent, 100)) return;
  plan.strong_operation_count = 300;
  plan.strong_copies = simulation.defaults.n;
  plan.is_strong_only = limits.is_strong_only;
  if (plan.is_strong_only) plan.operations.clear();
  if (plan.is_strong_only && random.stream("redis").chance(1, 2))
    plan.frontend_connection_count = 24;
  simulation.uptime_max = seconds(100'000);
  StrongOptions& options = simulation.protocol.strong;
  if (random.chance(2, 3)) options.page_record_count = 1 + random.below(4);
  if (random.chance(1, 4)) options.batch_size_max = 1 + random.below(3);
  if (random.chance(1, 4)) options.delegate_after = milliseconds(random.between(0, 2000));
  // The heads of this workload are small, and must still exceed what a full disk always takes.
  if (Random heads = random.stream("heads"); heads.chance(2, 3)) {
    options.small_head_bytes = heads.below(kSmallHeadBytesMax);
    options.removal_bytes_max = heads.below(kSmallHeadBytesMax);
  }
}

}  // namespace dynakv
