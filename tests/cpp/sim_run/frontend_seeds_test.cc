// Whole runs with Redis and HTTP clients on the real front ends.
#include <gtest/gtest.h>

#include "dynakv/sim/run/run.h"
#include "tests/cpp/support/frontend_plans.h"

namespace dynakv {
namespace {

TEST(FrontendSeeds, AreCleanAndReachTheRareSituations) {
  PointCounts met{};
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    const RunResult result = run_plan(test::plan_with_only_frontends(seed));
    for (const Violation& violation : result.violations) {
      ADD_FAILURE() << "seed " << seed << ", " << violation.invariant << ": " << violation.detail
                    << "\nreplay: dynakv_sim_run_tests --gtest_filter='FrontendSeeds.*'";
    }
    for (std::size_t i = 0; i < met.size(); ++i) met[i] += result.points[i];
  }
  for (std::size_t i = 0; i < met.size(); ++i) {
    if (!point_at(i).name.starts_with("frontend_")) continue;
    EXPECT_GT(met[i], 0u) << point_at(i).name;
  }
}

TEST(FrontendSeeds, RepeatExactly) {
  const Plan plan = test::plan_with_only_frontends(6);
  const RunResult first = run_plan(plan);
  const RunResult second = run_plan(plan);
  EXPECT_EQ(first.trace_hash, second.trace_hash);
  EXPECT_EQ(first.event_count, second.event_count);
  EXPECT_EQ(first.points, second.points);
}

}  // namespace
}  // namespace dynakv
