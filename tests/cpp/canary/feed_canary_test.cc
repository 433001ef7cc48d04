// Each injected bug of feeds leaves a consumer with a wrong copy in its schedule.
#include "dynakv/protocol/config/feed_canary.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "dynakv/sim/run/feed_schedules.h"

namespace dynakv {
namespace {

class FeedCanaries : public ::testing::TestWithParam<CanaryRow> {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

TEST_P(FeedCanaries, AreCaught) {
  const auto* schedule = std::ranges::find(kFeedSchedules, GetParam().name, &FeedSchedule::bug);
  ASSERT_NE(schedule, kFeedSchedules.end()) << "the bug needs a schedule";
  planted_canary = std::ranges::find(kFeedCanaries, GetParam().name, &CanaryRow::name);
  const FeedVerdict verdict = run_feed_schedule(schedule->events, 1);
  EXPECT_TRUE(verdict == FeedVerdict::differs || verdict == FeedVerdict::went_back)
      << GetParam().breaks << ": " << static_cast<int>(verdict);
}

INSTANTIATE_TEST_SUITE_P(Feeds, FeedCanaries, ::testing::ValuesIn(kFeedCanaries),
                         [](const auto& bug) { return std::string(bug.param.name); });

}  // namespace
}  // namespace dynakv
