// Injected bugs that simulated watchers and subscribers must notice by themselves.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <string>

#include "dynakv/node/canary.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/sim/run/run.h"
#include "tests/cpp/support/frontend_plans.h"

namespace dynakv {
namespace {

struct NoticeBug {
  const CanaryRow* row = nullptr;
  Plan (*plan_of)(std::uint64_t seed) = nullptr;
  /// Part of the expected violation.
  const char* symptom = "";
};

class NoticeBugs : public ::testing::TestWithParam<NoticeBug> {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

TEST_P(NoticeBugs, AreCaught) {
  constexpr std::uint64_t kSeedCountMax = 100;
  const auto is_expected = [](const Violation& violation) {
    return violation.detail.find(GetParam().symptom) != std::string::npos;
  };
  for (std::uint64_t seed = 1; seed <= kSeedCountMax; ++seed) {
    const Plan plan = GetParam().plan_of(seed);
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
    Clients, NoticeBugs,
    ::testing::Values(NoticeBug{&row_of(Canary::change_is_not_noticed), test::plan_with_watchers,
                                "has not read since"},
                      NoticeBug{&row_of(Canary::change_is_not_noticed),
                                test::plan_with_strong_database, "but the value is"},
                      NoticeBug{&row_of(Canary::confirmation_needs_no_read),
                                test::plan_with_watchers, "has not read since"},
                      NoticeBug{&row_of(FrontendCanary::publication_stays_local),
                                test::plan_with_strong_database, "of all nodes"},
                      NoticeBug{&row_of(FrontendCanary::newest_message_leaves_first),
                                test::plan_with_strong_database, "after a later message"}),
    [](const auto& bug) { return std::string(bug.param.row->name) + std::to_string(bug.index); });

}  // namespace
}  // namespace dynakv
