// With all rules of feeds, each schedule ends with a right copy, and expires no cursor needlessly.
#include "dynakv/sim/run/feed_schedules.h"

#include <gtest/gtest.h>

#include <string>

namespace dynakv {
namespace {

class FeedSchedules : public ::testing::TestWithParam<FeedSchedule> {};

TEST_P(FeedSchedules, I50LeaveTheConsumerWithTheBucket) {
  EXPECT_EQ(run_feed_schedule(GetParam().events, 1),
            GetParam().expires ? FeedVerdict::equal_after_reset : FeedVerdict::equal)
      << GetParam().events;
}

INSTANTIATE_TEST_SUITE_P(Feeds, FeedSchedules, ::testing::ValuesIn(kFeedSchedules),
                         [](const auto& each) { return "against_" + std::string(each.param.bug); });

}  // namespace
}  // namespace dynakv
