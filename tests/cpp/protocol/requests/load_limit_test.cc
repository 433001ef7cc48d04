#include "dynakv/protocol/requests/load_limit.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

namespace dynakv {
namespace {

/// A node that does one request after the other, as fast as it can, under an open load.
class BusyNode {
 public:
  explicit BusyNode(std::int64_t per_second) : work_(Duration{1'000'000'000 / per_second}) {}

  struct Outcome {
    std::int64_t done = 0;
    Duration longest;
  };

  /// So many requests come in each second, for so long.
  Outcome run(std::int64_t per_second, Duration span) {
    Outcome outcome;
    const Instant end = now_ + span;
    while (now_ < end) {
      now_ = now_ + Duration{1'000'000'000 / per_second};
      for (; !queue_.empty() && free_at_ + work_ <= now_; queue_.pop_front()) {
        free_at_ = std::max(free_at_, queue_.front()) + work_;
        outcome.longest = std::max(outcome.longest, free_at_ - queue_.front());
        ++outcome.done;
      }
      if (!limit_.has_room(now_, queue_.size())) continue;
      limit_.note_admitted();
      queue_.push_back(now_);
    }
    return outcome;
  }

 private:
  const AdmissionOptions options_;
  LoadLimit limit_{options_};
  const Duration work_;
  Instant now_ = Instant{} + seconds(1000);
  Instant free_at_;
  std::deque<Instant> queue_;
};

TEST(LoadLimit, TakesEverythingThatANodeCanDo) {
  BusyNode node(5000);
  const auto outcome = node.run(4000, seconds(10));
  EXPECT_GE(outcome.done, 39'990);
  EXPECT_LT(outcome.longest, milliseconds(2));
}

TEST(LoadLimit, KeepsAnOverloadedNodeQuickAndBusy) {
  BusyNode node(5000);
  (void)node.run(4000, seconds(5));
  (void)node.run(25'000, seconds(5));  // it has to find out
  const auto outcome = node.run(25'000, seconds(10));
  EXPECT_GE(outcome.done, 49'900);
  EXPECT_LT(outcome.longest, milliseconds(500));
}

TEST(LoadLimit, IsAsBeforeAfterAnOverload) {
  BusyNode node(5000);
  (void)node.run(25'000, seconds(10));
  (void)node.run(4000, seconds(2));
  const auto outcome = node.run(4000, seconds(10));
  EXPECT_GE(outcome.done, 39'990);
  EXPECT_LT(outcome.longest, milliseconds(2));
}

TEST(LoadLimit, TakesAFewHoweverLongTheyTake) {
  const AdmissionOptions options;
  LoadLimit limit(options);
  for (std::size_t i = 1; i < options.in_flight_min; ++i) limit.note_admitted();
  for (int second = 1; second <= 100; ++second) {  // in which nothing ends
    EXPECT_TRUE(limit.has_room(Instant{} + seconds(second), options.in_flight_min - 1));
  }
}

TEST(LoadLimitClock, ALongUptimeOfTheMachineIsNoOverload) {
  const AdmissionOptions options;
  for (const std::int64_t days : {1, 416, 418, 3000}) {
    const Instant now = Instant{} + seconds(days * 86'400);
    LoadLimit limit(options);
    limit.note_admitted();
    EXPECT_TRUE(limit.has_room(now, 1));
    limit.note_admitted(options.in_flight_min);
    EXPECT_TRUE(limit.has_room(now, options.in_flight_min + 1)) << days << " days";
  }
}

}  // namespace
}  // namespace dynakv
