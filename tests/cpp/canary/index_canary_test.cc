// Each injected bug of indexes leaves a wrong entry or result in its schedule.
#include "dynakv/domain/index/index_canary.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "dynakv/sim/run/index_schedules.h"

namespace dynakv {
namespace {

class IndexCanaries : public ::testing::TestWithParam<CanaryRow> {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

TEST_P(IndexCanaries, AreCaught) {
  const auto* schedule = std::ranges::find(kIndexSchedules, GetParam().name, &IndexSchedule::bug);
  ASSERT_NE(schedule, kIndexSchedules.end()) << "the bug needs a schedule";
  planted_canary = std::ranges::find(kIndexCanaries, GetParam().name, &CanaryRow::name);
  const std::string wrong = run_index_schedule(schedule->events, 1);
  EXPECT_FALSE(wrong.empty() || wrong.find("refuses") != std::string::npos)
      << GetParam().breaks << ": " << wrong;
}

INSTANTIATE_TEST_SUITE_P(Indexes, IndexCanaries, ::testing::ValuesIn(kIndexCanaries),
                         [](const auto& bug) { return std::string(bug.param.name); });

}  // namespace
}  // namespace dynakv
