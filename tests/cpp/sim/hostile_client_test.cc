// The hostile client is heard, refused and asked, and the promises to everybody else hold.
#include <gtest/gtest.h>

#include "dynakv/sim/run/run.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv {
namespace {

TEST(HostileClients, AreRefusedAndAskedAndDoNoHarm) {
  PlanLimits limits;
  limits.operation_count = 200;
  limits.length = seconds(20);
  std::uint64_t refused = 0;
  std::uint64_t asked = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Plan plan = draw_plan(seed, limits);
    plan.hostile_connection_count = 200;
    const RunResult result = run_plan(plan);
    for (const Violation& violation : result.violations) {
      ADD_FAILURE() << "seed " << seed << ": " << violation.invariant << ": " << violation.detail;
    }
    EXPECT_GT(result.acked_writes, 0u);
    refused += result.points[place_of(SimSometimes::hostile_message_refused)];
    asked += result.points[place_of(SimSometimes::hostile_question_answered)];
  }
  EXPECT_GT(refused, 500u);
  EXPECT_GT(asked, 400u);
}

}  // namespace
}  // namespace dynakv
