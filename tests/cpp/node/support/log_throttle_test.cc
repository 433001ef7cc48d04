#include "dynakv/node/support/log_throttle.h"

#include <gtest/gtest.h>

#include <string>

namespace dynakv {
namespace {

TEST(LogThrottle, LogsATopicOncePerIntervalAndCountsTheRest) {
  LogThrottle throttle;
  const Instant start{};
  EXPECT_EQ(throttle.admit(start, "a", "first"), "first");
  EXPECT_EQ(throttle.admit(start, "b", "other"), "other");
  EXPECT_FALSE(throttle.admit(start, "a", "second"));
  EXPECT_FALSE(throttle.admit(start + seconds(59), "a", "third"));
  EXPECT_EQ(throttle.admit(start + seconds(60), "a", "fourth"),
            "fourth (2 similar lines suppressed)");
  EXPECT_EQ(throttle.admit(start + seconds(120), "a", "fifth"), "fifth");
}

TEST(LogThrottle, ManyTopicsCannotFloodTheLog) {
  LogThrottle throttle;
  for (const Instant now : {Instant{}, Instant{} + LogThrottle::kInterval}) {
    std::size_t logged = 0;
    for (int i = 0; i < 1000; ++i) {
      const std::string topic = std::to_string(now.nanoseconds + i);
      if (throttle.admit(now, topic, "line")) ++logged;
    }
    EXPECT_EQ(logged, LogThrottle::kTopicCountMax + 1);
  }
}

}  // namespace
}  // namespace dynakv
