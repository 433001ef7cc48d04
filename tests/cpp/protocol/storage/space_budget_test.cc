#include "dynakv/protocol/storage/space_budget.h"

#include <gtest/gtest.h>

namespace dynakv {
namespace {

/// The floor is 30, the space for a compaction ends at 330, and the reserve is 1,330.
constexpr SpaceDemand kDemand{
    .margin_bytes = 10, .unflushed_bytes = 20, .compaction_bytes = 300, .slack_bytes = 1000};

SpaceBudget with_free(std::uint64_t bytes) { return {bytes, 0, kDemand}; }

TEST(SpaceBudgetTest, NewDataStopsAtTheReserveAndCountsTwice) {
  EXPECT_FALSE(with_free(1330).is_full());
  EXPECT_TRUE(with_free(1329).is_full());
  EXPECT_FALSE(with_free(1350).is_full(10));
  EXPECT_TRUE(with_free(1350).is_full(11));
}

TEST(SpaceBudgetTest, TheReserveHasItsMinimumAndAMissingBallastOnTop) {
  SpaceDemand demand = kDemand;
  demand.missing_ballast_bytes = 7;
  EXPECT_EQ(SpaceBudget(0, 1000, demand).reserve_bytes(), 1337U);
  EXPECT_EQ(SpaceBudget(0, 2000, demand).reserve_bytes(), 2007U);
}

TEST(SpaceBudgetTest, SpareSpaceEndsAtTheCompactionAndTheLastResortAtTheFloor) {
  EXPECT_EQ(with_free(1030).spare_space().bytes, 500U);
  EXPECT_EQ(with_free(1030).spare_space(100).bytes, 400U);
  EXPECT_EQ(with_free(430).spare_space().bytes, 100U);
  EXPECT_EQ(with_free(430).spare_space().last_resort_bytes, 200U);
  EXPECT_EQ(with_free(330).spare_space().bytes, 0U);
  EXPECT_EQ(with_free(330).spare_space().last_resort_bytes, 150U);
  EXPECT_EQ(with_free(30).spare_space().last_resort_bytes, 0U);
  EXPECT_EQ(with_free(0).spare_space(5).last_resort_bytes, 0U);
}

TEST(SpaceBudgetTest, TheWarningLevelsLieAroundTheReserve) {
  EXPECT_TRUE(with_free(829).is_running_out());
  EXPECT_FALSE(with_free(830).is_running_out());
  EXPECT_FALSE(with_free(1829).is_clear_of_reserve());
  EXPECT_TRUE(with_free(1830).is_clear_of_reserve());
  EXPECT_TRUE(with_free(2659).is_nearly_full());
  EXPECT_FALSE(with_free(2660).is_nearly_full());
}

TEST(SpaceBudgetTest, TheBallastHoldsTheUnflushedDataAndABoundedCompaction) {
  EXPECT_EQ(ballast_bytes_for(kDemand, 0), 40U);
  EXPECT_EQ(ballast_bytes_for(kDemand, 2100), 140U);
  EXPECT_EQ(ballast_bytes_for(kDemand, 1'000'000), 340U);
}

}  // namespace
}  // namespace dynakv
