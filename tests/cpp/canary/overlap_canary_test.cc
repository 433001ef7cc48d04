// Injected bugs in changes of N, R and W, and in conditional writes.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <string>

#include "dynakv/domain/canary.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/sim/plan/plan_faults.h"
#include "dynakv/sim/run/run.h"
#include "tests/cpp/support/recorded_plans.h"

namespace dynakv {
namespace {

/// Strict majorities, no loss of data, and no repair that would hide a missing write.
Plan plan_without_repair(std::uint64_t seed, PlanLimits limits) {
  limits.operation_count = 400;
  limits.length = seconds(60);
  limits.fault_count_mean = 3;
  limits.hostile_client_percent = 0;
  limits.no_anti_entropy_percent = 100;
  limits.perturbed_percent = 0;
  Plan plan = draw_plan(seed, limits);
  BucketProperties& bucket = plan.simulation.defaults;
  bucket.r = bucket.w = QuorumSize::majority();
  bucket.mode = QuorumMode::strict;
  bucket.read_repair = ReadRepair::off;
  plan.simulation.protocol.hints.bytes_max = 1;
  return plan;
}

Plan plan_with_quorum_steps(std::uint64_t seed) {
  PlanLimits limits;
  test::ask_plainly(limits);
  limits.many_keys_percent = 100;
  Plan plan = plan_without_repair(seed, limits);
  add_repeated_splits(plan, Random(seed));
  Random random(seed);
  for (Instant at{}; at < Instant{} + plan.length; at = at + milliseconds(700)) {
    plan.layout_changes.push_back(
        {.at = at + seconds(1), .seed = random.next(), .is_quorum_step = true});
  }
  return plan;
}

Plan plan_with_conditions(std::uint64_t seed) {
  PlanLimits limits;
  test::ask_plainly(limits);
  limits.many_keys_percent = 0;
  limits.chosen_contexts_percent = 100;
  return plan_without_repair(seed, limits);
}

void expect_caught(const CanaryRow& bug, const std::string& invariant,
                   const std::function<Plan(std::uint64_t)>& plan_of) {
  constexpr std::uint64_t kSeedCountMax = 400;
  const auto violates = [&](const Plan& plan) {
    return std::ranges::count(run_plan(plan).violations, invariant, &Violation::invariant) > 0;
  };
  for (std::uint64_t seed = 1; seed <= kSeedCountMax; ++seed) {
    const Plan plan = plan_of(seed);
    if (plan.may_lose_data()) continue;
    planted_canary = &bug;
    const bool is_caught = violates(plan);
    planted_canary = nullptr;
    if (!is_caught) continue;
    std::printf("  %s: seed %s\n", std::string(bug.name).c_str(), std::to_string(seed).c_str());
    EXPECT_FALSE(violates(plan)) << "seed " << seed << " without the bug";
    return;
  }
  FAIL() << bug.breaks << ": not caught within " << kSeedCountMax << " seeds";
}

TEST(OverlapCanary, OwnersThatNeverCatchUpAreCaught) {
  expect_caught(row_of(Canary::owners_never_catch_up), "I10", plan_with_quorum_steps);
}

TEST(OverlapCanary, AQuorumThatIsLoweredAtOnceIsCaught) {
  expect_caught(row_of(Canary::quorums_lowered_at_once), "I10", plan_with_quorum_steps);
}

TEST(OverlapCanary, AConditionThatMissesADeleteIsCaught) {
  expect_caught(row_of(DomainCanary::condition_misses_delete), "I33", plan_with_conditions);
}

}  // namespace
}  // namespace dynakv
