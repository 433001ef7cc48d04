#include "dynakv/protocol/routing/cluster_clock.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <limits>

namespace dynakv {
namespace {

class ClusterClockTest : public ::testing::Test {
 protected:
  static constexpr std::int64_t kHourMs = 3'600'000;
  static constexpr std::int64_t kTrueOffset = 1'700'000'000'000;

  /// The reading of a clock that is wrong by this much.
  Now now(std::int64_t error_ms = 0) const {
    return {steady, {kTrueOffset + (steady - Instant{}).milliseconds() + error_ms}};
  }
  void answer(std::uint64_t member, std::int64_t error_ms) {
    clock.note_answer({9, member}, {steady, steady, now(error_ms).wall});
  }
  /// The error of the time that the node uses.
  std::int64_t error_with(std::int64_t own_error_ms) const {
    return clock.correct(now(own_error_ms)).wall.milliseconds - now().wall.milliseconds;
  }

  Instant steady = Instant{} + seconds(500);
  ClusterClock clock;
};

TEST_F(ClusterClockTest, UsesTheOwnClockUntilAnotherDiffers) {
  EXPECT_EQ(error_with(kHourMs), kHourMs);
  answer(1, 0);
  for (const std::int64_t sign : {1, -1}) {
    EXPECT_FALSE(clock.is_disputed(now(sign * (kClockToleranceMs + 1))));
    EXPECT_TRUE(clock.is_disputed(now(sign * (kClockToleranceMs + 2))));
  }
}

TEST_F(ClusterClockTest, ADisputedTimeSpansAllClocksUntilOneIsAgreed) {
  answer(1, 0);
  answer(2, 3 * kHourMs);
  EXPECT_FALSE(clock.decide(now(kHourMs), true, 5));
  clock.begin_poll();
  const Now disputed = clock.correct(now(kHourMs));
  EXPECT_EQ(disputed.wall.milliseconds, now(-1).wall.milliseconds);
  EXPECT_EQ(disputed.wall.deadline_after(5), now(3 * kHourMs + 1 + 5).wall.milliseconds);
  EXPECT_EQ(disputed.own_wall(), now(kHourMs).wall);
  answer(2, 0);
  EXPECT_EQ(clock.correct(now(kHourMs)).wall.deadline_after(0), now(kHourMs).wall.milliseconds);
  answer(1, 0);
  answer(3, 0);
  EXPECT_TRUE(clock.decide(now(kHourMs), true, 5));
  EXPECT_EQ(clock.correct(now(kHourMs)).wall.uncertainty_ms, 0);
}

TEST_F(ClusterClockTest, CorrectsOnlyWhatExceedsTheTolerance) {
  clock.adopt(kTrueOffset);
  steady = steady + seconds(86'400);
  for (const std::int64_t sign : {1, -1}) {
    EXPECT_EQ(error_with(sign * kClockToleranceMs), sign * kClockToleranceMs);
    EXPECT_EQ(error_with(sign * (kClockToleranceMs + 1)), 0);
  }
  const Now corrected = clock.correct(now(kHourMs));
  EXPECT_EQ(corrected.own_wall(), now(kHourMs).wall);
  EXPECT_EQ(clock.correct(corrected).wall, corrected.wall);
}

TEST_F(ClusterClockTest, TheMajorityOutvotesAClockInEitherDirection) {
  for (const std::int64_t error : {kHourMs, -kHourMs}) {
    clock = {};
    answer(1, 0);
    answer(2, 0);
    EXPECT_TRUE(clock.decide(now(error), true, 3));
    EXPECT_LE(std::abs(error_with(error)), 1);
  }
}

TEST_F(ClusterClockTest, AMajorityIsMoreThanHalfOfAllMembers) {
  EXPECT_EQ(majority_offset({7}, 1), 7);
  EXPECT_EQ(majority_offset({7}, 2), std::nullopt);
  EXPECT_EQ(majority_offset({0, kClockToleranceMs}, 2), 0);
  EXPECT_EQ(majority_offset({0, kClockToleranceMs + 1}, 2), std::nullopt);
  EXPECT_EQ(majority_offset({0, 0, kHourMs, kHourMs}, 4), std::nullopt);
  EXPECT_EQ(majority_offset({0, 0, kHourMs}, 5), std::nullopt);
  EXPECT_EQ(majority_offset({kHourMs, 5, -kHourMs, 0, 9}, 5), 5);
}

TEST_F(ClusterClockTest, ANonMemberAndAnAnswerWithoutATimeHaveNoVote) {
  answer(1, kHourMs);
  EXPECT_FALSE(clock.decide(now(kHourMs), false, 3));
  clock.note_answer({9, 1}, {steady, steady, {}});
  clock.note_answer({9, 2}, {steady, steady, {}});
  EXPECT_FALSE(clock.decide(now(), true, 3));
}

TEST_F(ClusterClockTest, AnswersThatWaitedThroughAPauseDoNotSetTheTimeBack) {
  clock.adopt(kTrueOffset);
  const ClockAnswer delayed{steady, steady + seconds(600), now().wall};
  steady = delayed.arrived;
  clock.note_answer({9, 1}, delayed);
  clock.note_answer({9, 2}, delayed);
  EXPECT_TRUE(clock.decide(now(-300'000), true, 3));
  EXPECT_EQ(error_with(-300'000), 0);
}

TEST_F(ClusterClockTest, ClocksThatWereWrongInTurnAreNoMajority) {
  clock.adopt(kTrueOffset);
  answer(1, kHourMs);
  clock.begin_poll();
  answer(2, kHourMs);
  EXPECT_FALSE(clock.decide(now(), true, 3));
}

TEST_F(ClusterClockTest, AMembersAgreedTimeCountsOnlyWithoutAnOwnOne) {
  clock.adopt_from_member(now(kHourMs), {steady, steady, now().wall});
  clock.adopt_from_member(now(kHourMs), {steady, steady, now(-kHourMs).wall});
  EXPECT_LE(std::abs(error_with(kHourMs)), 1);
}

TEST_F(ClusterClockTest, AbsurdClocksAreOutvoted) {
  clock.note_answer({9, 1}, {steady, steady, {std::numeric_limits<std::int64_t>::max()}});
  clock.note_answer({9, 2}, {steady, steady, {std::numeric_limits<std::int64_t>::min()}});
  answer(3, 0);
  answer(4, 0);
  EXPECT_TRUE(clock.decide(now(), true, 5));
  EXPECT_EQ(clock.agreed_offset(), kTrueOffset);
}

}  // namespace
}  // namespace dynakv
