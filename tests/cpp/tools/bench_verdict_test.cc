// A benchmark says that a goal is reached, or missed, only when its rounds show that.
#include <gtest/gtest.h>

#include <numeric>
#include <utility>

#include "bench/verdict.h"

namespace dynakv::bench {
namespace {

std::pair<double, double> ranks_among(std::size_t count) {
  std::vector<double> ranks(count);
  std::iota(ranks.rbegin(), ranks.rend(), 1);
  const Interval interval = median_interval(ranks).value_or(Interval{});
  return {interval.low, interval.high};
}

// The ranks are those of the sign test at 10 %.
TEST(BenchVerdict, MoreRoundsLeaveOutMoreOfTheExtremes) {
  EXPECT_EQ(ranks_among(0), std::pair(0.0, 0.0));
  EXPECT_EQ(ranks_among(4), std::pair(0.0, 0.0));
  EXPECT_EQ(ranks_among(5), std::pair(1.0, 5.0));
  EXPECT_EQ(ranks_among(8), std::pair(2.0, 7.0));
  EXPECT_EQ(ranks_among(15), std::pair(4.0, 12.0));
  EXPECT_EQ(ranks_among(100), std::pair(42.0, 59.0));
  EXPECT_EQ(ranks_among(2000), std::pair(963.0, 1038.0));
}

TEST(BenchVerdict, AGoalWithinTheNoiseIsUndecided) {
  const auto noisy = median_interval({0.70, 0.95, 0.972, 1.1, 1.32});
  EXPECT_STREQ(verdict_on({0.971}, noisy), "undecided");
  EXPECT_STREQ(verdict_on({0.7}, noisy), "reached");
  EXPECT_STREQ(verdict_on({1.32}, noisy), "undecided");
  EXPECT_STREQ(verdict_on({1.4}, noisy), "not reached");
  EXPECT_STREQ(verdict_on({.value = 1.32, .is_more_better = false}, noisy), "reached");
  EXPECT_STREQ(verdict_on({.value = 0.6, .is_more_better = false}, noisy), "not reached");
  EXPECT_STREQ(verdict_on({1}, median_interval({9, 9, 9})), "undecided");
}

}  // namespace
}  // namespace dynakv::bench
