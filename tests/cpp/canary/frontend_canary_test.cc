// Injected bugs that simulated Redis and HTTP clients must notice by themselves.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <string>

#include "dynakv/node/canary.h"
#include "dynakv/sim/run/run.h"
#include "tests/cpp/support/frontend_plans.h"

namespace dynakv {
namespace {

struct FrontendBug {
  const CanaryRow* row = nullptr;
  /// Part of the expected violation.
  const char* symptom = "";
};

class FrontendBugs : public ::testing::TestWithParam<FrontendBug> {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

TEST_P(FrontendBugs, AreCaught) {
  constexpr std::uint64_t kSeedCountMax = 20;
  const auto is_expected = [](const Violation& violation) {
    return violation.detail.find(GetParam().symptom) != std::string::npos;
  };
  for (std::uint64_t seed = 1; seed <= kSeedCountMax; ++seed) {
    const Plan plan = test::plan_with_only_frontends(seed);
    planted_canary = GetParam().row;
    const std::vector<Violation> violations = run_plan(plan).violations;
    planted_canary = nullptr;
    const auto found = std::ranges::find_if(violations, is_expected);
    if (found == violations.end()) continue;
    std::printf("  seed %s: %s\n", std::to_string(seed).c_str(), found->detail.c_str());
    EXPECT_TRUE(run_plan(plan).violations.empty()) << "seed " << seed << " without the bug";
    return;
  }
  FAIL() << GetParam().row->breaks << ": not caught within " << kSeedCountMax << " seeds";
}

INSTANTIATE_TEST_SUITE_P(
    Clients, FrontendBugs,
    ::testing::Values(
        FrontendBug{&row_of(FrontendCanary::replies_leave_when_done), "of the wrong type"},
        FrontendBug{&row_of(FrontendCanary::pipeline_ignores_keys), "as read by"},
        FrontendBug{&row_of(FrontendCanary::end_of_input_drops_commands), "request unanswered"},
        FrontendBug{&row_of(FrontendCanary::unread_replies_pile_up), "of unread replies"},
        FrontendBug{&row_of(FrontendCanary::closed_input_stays_counted), "all clients have left"},
        FrontendBug{&row_of(FrontendCanary::doubt_is_not_reported), "refused as not applied"}),
    [](const auto& bug) { return std::string(bug.param.row->name); });

}  // namespace
}  // namespace dynakv
