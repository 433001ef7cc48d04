// With all rules of indexes, each schedule leaves right entries and right results.
#include "dynakv/sim/run/index_schedules.h"

#include <gtest/gtest.h>

#include <string>

namespace dynakv {
namespace {

class IndexSchedules : public ::testing::TestWithParam<IndexSchedule> {};

TEST_P(IndexSchedules, I51AndI52LeaveRightEntriesAndResults) {
  EXPECT_EQ(run_index_schedule(GetParam().events, 1), "") << GetParam().events;
}

INSTANTIATE_TEST_SUITE_P(Indexes, IndexSchedules, ::testing::ValuesIn(kIndexSchedules),
                         [](const auto& each) { return "against_" + std::string(each.param.bug); });

}  // namespace
}  // namespace dynakv
