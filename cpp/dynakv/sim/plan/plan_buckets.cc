#include "dynakv/sim/plan/plan_buckets.h"

#include <algorithm>

namespace dynakv {
namespace {

constexpr std::int64_t kMoreBucketsMax = 3;

BucketProperties draw_bucket(int copies_max, Random& random) {
  BucketProperties bucket;
  bucket.n = static_cast<int>(random.between(1, std::min(kReplicasMax, copies_max)));
  const auto draw_size = [&] {
    if (random.chance(7, 10)) return QuorumSize::majority();
    return QuorumSize::count(static_cast<std::int16_t>(random.between(1, bucket.n)));
  };
  bucket.r = draw_size();
  bucket.w = draw_size();
  bucket.mode = random.chance(1, 2) ? QuorumMode::strict : QuorumMode::sloppy;
  if (random.chance(1, 2)) bucket.kind = ObjectKind::last_write_wins;
  bucket.read_repair = static_cast<ReadRepair>(1 + random.below(3));
  return bucket;
}

}  // namespace

void draw_buckets(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.more_buckets_percent, 100)) return;
  // The default bucket has equally many copies in each datacenter, and none has more.
  const int copies_max =
      plan.datacenter_count > 0 ? plan.simulation.defaults.n : plan.simulation.node_count;
  for (std::int64_t i = random.between(1, kMoreBucketsMax); i > 0; --i) {
    plan.simulation.buckets["b" + std::to_string(i)] = draw_bucket(copies_max, random);
  }
  for (PlannedOperation& operation : plan.operations) {
    const int n = bucket_of(plan, operation.key).n;
    if (!operation.quorum.is_default() && !operation.quorum.resolve(n)) {
      operation.quorum = QuorumSize::count(static_cast<std::int16_t>(n));
    }
  }
}

}  // namespace dynakv
