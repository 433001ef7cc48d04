// Injected bugs of strong buckets that random seeds rarely reveal, each with a schedule of its own.
#include <gtest/gtest.h>

#include <algorithm>
#include <span>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/strong/canary.h"
#include "tests/cpp/support/strong_scenarios.h"

namespace dynakv {
namespace {

using testing::kStrongScenarios;
using testing::StrongScenario;

class DirectedStrongCanary : public ::testing::TestWithParam<StrongScenario> {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

TEST_P(DirectedStrongCanary, IsCaught) {
  const StrongScenario& scenario = GetParam();
  for (const auto rows : {std::span<const CanaryRow>(strong::kStrongCanaries),
                          std::span<const CanaryRow>(kCanaries)}) {
    const auto row = std::ranges::find(rows, scenario.bug, &CanaryRow::name);
    if (row != rows.end()) planted_canary = &*row;
  }
  ASSERT_NE(planted_canary, nullptr);
  EXPECT_NE(scenario.run(), scenario.right) << "the injected bug is not caught";
}

INSTANTIATE_TEST_SUITE_P(Strong, DirectedStrongCanary, ::testing::ValuesIn(kStrongScenarios),
                         testing::name_of_scenario);

TEST(StrongCanaries, ThatSeedsDoNotRevealHaveAScenario) {
  for (const CanaryRow& row :
       std::span(strong::kStrongCanaries).subspan(strong::kSeededCanaryCount)) {
    EXPECT_GT(std::ranges::count(kStrongScenarios, row.name, &StrongScenario::bug), 0) << row.name;
  }
}

}  // namespace
}  // namespace dynakv
