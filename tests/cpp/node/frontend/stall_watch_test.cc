#include "dynakv/node/frontend/stall_watch.h"

#include <gtest/gtest.h>

namespace dynakv {
namespace {

class StallWatchTest : public ::testing::Test {
 protected:
  /// Whether the loop is catching up in a turn that begins after this time.
  bool turn(Duration after, bool has_drained = true) {
    now = now + after;
    const auto found = watch.check(now);
    watch.end_turn(has_drained);
    if (found) stall = *found;
    return found.has_value();
  }

  StallWatch watch;
  Instant now;
  Stall stall;
};

TEST_F(StallWatchTest, ALoopThatWakesInTimeNeverStalls) {
  EXPECT_FALSE(turn(seconds(60)));
  for (int count = 0; count < 100; ++count) EXPECT_FALSE(turn(watch.next_timer() - now));
  EXPECT_FALSE(turn(kStallTime - milliseconds(1)));
}

TEST_F(StallWatchTest, CatchingUpEndsAfterTwoWholeTurnsThatLeaveNoInput) {
  turn({});
  const Instant began = now;
  EXPECT_TRUE(turn(kStallTime));
  EXPECT_EQ(watch.next_timer(), now);
  for (const bool has_drained : {false, true, false, true}) {
    EXPECT_TRUE(turn(milliseconds(1), has_drained));
    EXPECT_EQ(stall.began, began);
    EXPECT_EQ(stall.held_until, now + kStallHoldTime);
  }
  EXPECT_FALSE(turn({}));
}

TEST_F(StallWatchTest, AStallWhileCatchingUpContinuesTheFirst) {
  turn({});
  const Instant began = now;
  turn(kStallTime);
  EXPECT_TRUE(turn(kStallTime));
  EXPECT_EQ(stall.began, began);
}

TEST_F(StallWatchTest, AnOverloadedLoopStopsCatchingUp) {
  turn({});
  turn(kStallTime);
  for (int count = 0; count < 4; ++count) EXPECT_TRUE(turn(kCatchUpTimeMax / 4, false));
  EXPECT_FALSE(turn({}, false));
}

TEST(Stall, OnlyABacklogProlongsTheHoldAndOnlyForAWhile) {
  const Instant resumed = Instant{} + seconds(10);
  const Stall stall{Instant{}, resumed + kStallHoldTime};
  const Instant later = resumed + milliseconds(300);
  EXPECT_EQ(stall.held_until_after(later, kBacklogReadBytes - 1), stall.held_until);
  EXPECT_EQ(stall.held_until_after(later, kBacklogReadBytes), later + kStallHoldTime);
  EXPECT_EQ(stall.held_until_after(later + seconds(5), kBacklogReadBytes),
            stall.held_until + kCatchUpTimeMax);
}

}  // namespace
}  // namespace dynakv
