#include "dynakv/protocol/requests/admission/load_limit.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

namespace dynakv {
namespace {

using Answer = LoadLimit::Answer;

const SyncTimes kIdleDisk;
constexpr LoadLimit::Demand kNoisy{{{1, 1}, {}}, "noisy"};
constexpr LoadLimit::Demand kModest{{{2, 2}, {}}, "modest"};

bool has_room(LoadLimit& limit, Instant now, std::size_t in_flight) {
  return limit.judge(kNoisy, {in_flight, 0, now}) == Answer::admitted;
}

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
      if (!has_room(limit_, now_, queue_.size())) continue;
      limit_.note_admitted();
      queue_.push_back(now_);
    }
    return outcome;
  }

 private:
  const AdmissionOptions options_;
  LoadLimit limit_{options_, kIdleDisk};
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
  LoadLimit limit(options, kIdleDisk);
  for (std::size_t i = 1; i < options.in_flight_min; ++i) limit.note_admitted();
  for (int second = 1; second <= 100; ++second) {  // in which nothing ends
    EXPECT_TRUE(has_room(limit, Instant{} + seconds(second), options.in_flight_min - 1));
  }
}

/// Whether a request passes after 1,000 have been in flight for a second.
bool passes_behind_waiting(Duration idle, Duration sync_time) {
  const AdmissionOptions options;
  SyncTimes syncs;
  LoadLimit limit(options, syncs);
  const Instant now = Instant{} + seconds(100);
  (void)has_room(limit, now, 0);
  limit.note_admitted(1000);
  limit.note_idle(idle);
  for (int i = 0; i < 20; ++i) syncs.end(now + seconds(1), sync_time);
  return has_room(limit, now + seconds(1), 1000);
}

TEST(LoadLimit, FallsOnlyWhileTheNodesOwnThreadOrDiskIsSaturated) {
  EXPECT_TRUE(passes_behind_waiting(milliseconds(260), milliseconds(70)));
  EXPECT_FALSE(passes_behind_waiting(milliseconds(240), milliseconds(70)));
  EXPECT_FALSE(passes_behind_waiting(milliseconds(260), milliseconds(80)));
}

class FairShares : public ::testing::Test {
 protected:
  void send(const LoadLimit::Demand& demand, int count) {
    for (int i = 0; i < count; ++i) EXPECT_NE(limit.judge(demand, full), Answer::admitted);
  }
  bool passes(const LoadLimit::Demand& demand) {
    return limit.judge(demand, full) == Answer::admitted;
  }

  const AdmissionOptions options;
  LoadLimit limit{options, kIdleDisk};
  InFlight full{options.in_flight_max, 0, Instant{} + seconds(100)};
};

TEST_F(FairShares, AModestBucketOrClientPassesALimit) {
  send(kNoisy, 100);
  EXPECT_TRUE(passes({kNoisy.origin, "modest"}));
  EXPECT_TRUE(passes({kModest.origin, "noisy"}));
  EXPECT_FALSE(passes({kModest.origin, "modest", 1, 65U << 10})) << "but not with a large value";
  full.requests += full.requests / 4;
  EXPECT_FALSE(passes(kModest));
}

TEST_F(FairShares, AClientIsModestAlthoughItSharesACounterWithACostlyOne) {
  send(kNoisy, 100);
  Origin neighbour = kNoisy.origin;
  neighbour.node.low += 1U << 20;
  EXPECT_TRUE(passes({neighbour, "noisy"}));
}

TEST_F(FairShares, RequestsThatWaitKeepTheirCost) {
  limit.note_admitted(full.requests);
  send(kNoisy, 100);
  full.at = full.at + seconds(10);
  EXPECT_TRUE(passes(kModest));
}

TEST_F(FairShares, AUserIsNotModestForSpreadingItsLoad) {
  const auto demand_of = [this](std::uint64_t client, BytesView user) {
    limit.shares().note_user({client, client}, user);
    return LoadLimit::Demand{{{client, client}, {}}, "shared"};
  };
  for (std::uint64_t client = 1; client <= 100; ++client) send(demand_of(client, "reports"), 1);
  EXPECT_TRUE(passes(demand_of(101, "shop")));
}

TEST_F(FairShares, LargeRepliesCountAndOldCostsFade) {
  full = {0, options.in_flight_bytes_max, full.at};
  send(kNoisy, 1);
  send(kModest, 10);
  limit.shares().add_reply(kNoisy.origin, cost_of_bytes(8U << 20));
  EXPECT_TRUE(passes(kModest));
  EXPECT_EQ(limit.judge(kNoisy, full), Answer::too_many_bytes);
  full.at = full.at + seconds(10);
  EXPECT_FALSE(passes(kModest));
}

TEST(LoadLimitClock, ALongUptimeOfTheMachineIsNoOverload) {
  const AdmissionOptions options;
  for (const std::int64_t days : {1, 416, 418, 3000}) {
    const Instant now = Instant{} + seconds(days * 86'400);
    LoadLimit limit(options, kIdleDisk);
    limit.note_admitted();
    EXPECT_TRUE(has_room(limit, now, 1));
    limit.note_admitted(options.in_flight_min);
    EXPECT_TRUE(has_room(limit, now, options.in_flight_min + 1)) << days << " days";
  }
}

}  // namespace
}  // namespace dynakv
