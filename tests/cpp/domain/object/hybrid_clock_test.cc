#include "dynakv/domain/object/hybrid_clock.h"

#include <gtest/gtest.h>

#include <limits>

#include "dynakv/base/random.h"

namespace dynakv {
namespace {

TEST(HybridTime, MillisecondsAreTheUpperPart) {
  EXPECT_EQ(HybridTime::from_wall({1'700'000'000'123}).milliseconds(), 1'700'000'000'123);
  EXPECT_EQ(HybridTime::from_wall({-5}).packed, 0u) << "before 1970 is 1970";
}

TEST(HybridTime, FollowsTheWallWhenThatIsLater) {
  const HybridTime newest = HybridTime::from_wall({1'000});
  EXPECT_EQ(stamp_after({5'000}, newest), HybridTime::from_wall({5'000}));
  EXPECT_EQ(stamp_after({5'000}, {}), HybridTime::from_wall({5'000}));
}

TEST(HybridTime, I25NoClockKeepsAStampFromBeingReplaced) {
  const std::int64_t hour = 3'600'000;
  for (const std::int64_t ahead : {std::int64_t{0}, std::int64_t{1}, hour, 1'000'000 * hour}) {
    const HybridTime newest = HybridTime::from_wall({1'700'000'000'000 + ahead});
    const HybridTime next = stamp_after({1'700'000'000'000}, newest);
    EXPECT_GT(next, newest);
    EXPECT_LE(next.milliseconds(), newest.milliseconds()) << "by a tick, not by more";
  }
}

TEST(HybridTime, TheLogicalCounterCarriesIntoTheMilliseconds) {
  HybridTime last = HybridTime::from_wall({10});
  for (int i = 0; i < 70'000; ++i) {
    const HybridTime next = stamp_after({10}, last);
    ASSERT_GT(next, last);
    last = next;
  }
  EXPECT_EQ(last.milliseconds(), 11);
}

TEST(HybridTime, TheLatestWallLeavesRoomForWrites) {
  const HybridTime latest = HybridTime::from_wall({std::numeric_limits<std::int64_t>::max()});
  EXPECT_LT(latest.packed, std::uint64_t{1} << 63);
  EXPECT_GT(stamp_after({0}, latest), latest);
}

TEST(HybridTime, AHostileStampDoesNotWrap) {
  const HybridTime last{std::numeric_limits<std::uint64_t>::max()};
  EXPECT_EQ(stamp_after({1'000}, last), last);
}

TEST(HybridTime, RandomWallsNeverGoBackAndNeverRunAway) {
  Random random(1);
  for (int run = 0; run < 200; ++run) {
    HybridTime last;
    std::int64_t wall = 1'000'000;
    std::int64_t wall_max = wall;
    for (int i = 0; i < 500; ++i) {
      wall += random.between(-4000, 5000);
      wall_max = std::max(wall_max, wall);
      const HybridTime next = stamp_after({wall}, last);
      ASSERT_GT(next, last);
      ASSERT_LE(next.milliseconds(), std::max<std::int64_t>(wall_max, 0));
      last = next;
    }
  }
}

}  // namespace
}  // namespace dynakv
