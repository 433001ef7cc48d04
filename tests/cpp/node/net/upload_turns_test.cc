// Large requests take turns: few at a time, the modest sender first, and none for ever.
#include "dynakv/node/net/upload_turns.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

namespace dynakv {
namespace {

constexpr std::size_t kLarge = 2U << 20;
constexpr std::uint64_t kLargeAtATime = kUploadWindowBytes / kLarge;

class Uploads : public ::testing::Test {
 protected:
  Uploads() {
    for (std::uint64_t i = 1; i <= kLargeAtATime; ++i) EXPECT_FALSE(must_wait(i, kLarge));
  }
  bool must_wait(std::uint64_t connection, std::size_t length, std::uint64_t request = 1) {
    return turns.must_wait(now, ConnectionId{connection}, {RequestId{request}, length}, 100);
  }

  UploadTurns turns{Random(1)};
  Instant now;
};

TEST_F(Uploads, WaitForAReplyUnlessTheyAreSmallOrHaveBegun) {
  EXPECT_FALSE(must_wait(1, kLarge));
  EXPECT_FALSE(must_wait(10, kLargeRequestBytes - 1));
  EXPECT_TRUE(must_wait(11, kLargeRequestBytes));
  turns.note_reply(now, ConnectionId{1}, RequestId{2});
  EXPECT_EQ(turns.take_granted(now), std::nullopt);
  turns.note_reply(now, ConnectionId{1}, RequestId{1});
  EXPECT_EQ(turns.take_granted(now), ConnectionId{11});
}

TEST_F(Uploads, OfTheClientThatHasSentLeastGoFirst) {
  EXPECT_TRUE(must_wait(1, kLarge, 2));
  EXPECT_TRUE(must_wait(10, kLarge));
  turns.forget(ConnectionId{2});
  EXPECT_EQ(turns.take_granted(now), ConnectionId{10});
  EXPECT_EQ(turns.take_granted(now), std::nullopt);
}

TEST_F(Uploads, OfARegularClientAreNotPassedByAStreamOfOthers) {
  constexpr std::uint64_t kLineLength = 8;
  std::uint64_t newcomer = 100;
  while (newcomer < 100 + kLineLength) EXPECT_TRUE(must_wait(newcomer++, kLarge));
  EXPECT_TRUE(must_wait(1, kLarge, 2));
  ConnectionId served{2};
  for (std::uint64_t turn = 0; turn < 3 * kLineLength && served != ConnectionId{1}; ++turn) {
    turns.note_reply(now, served, RequestId{1});
    served = turns.take_granted(now).value_or(ConnectionId{});
    EXPECT_TRUE(must_wait(newcomer++, kLarge));
  }
  EXPECT_EQ(served, ConnectionId{1});
}

TEST_F(Uploads, DoNotWaitForOthersThatLeaveTheNodeIdle) {
  EXPECT_TRUE(must_wait(10, kUploadWindowBytes));
  turns.note_spare_time(UploadTurns::kSpareLease / 2);
  EXPECT_EQ(turns.take_granted(now), std::nullopt);
  EXPECT_LE(turns.next_look(), now + UploadTurns::kSpareLease / 2);
  turns.note_spare_time(UploadTurns::kSpareLease / 2);
  EXPECT_EQ(turns.take_granted(now), ConnectionId{10});
  EXPECT_EQ(turns.next_look(), Instant::far_future());
}

/// Sixteen clients write values of one size to a node that stores 40 MB a second.
class BusyUploads : public ::testing::TestWithParam<std::size_t> {
 protected:
  struct Outcome {
    /// At the end of the run.
    std::size_t most_bytes_in_turn = 0;
    std::size_t written_bytes = 0;
  };

  Outcome run(bool has_bystander, bool has_busy_peers = false) {
    constexpr std::uint64_t kWriterCount = 16;
    constexpr std::size_t kBytesPerTick = 40'000;
    // Small values come in batches.
    const std::size_t depth = std::max<std::size_t>((1U << 20) / GetParam(), 1);
    std::vector<std::size_t> out(kWriterCount);
    std::vector<bool> is_waiting(kWriterCount);
    std::vector<std::uint64_t> numbers(kWriterCount);
    std::deque<std::pair<std::uint64_t, RequestId>> in_turn;
    std::size_t done = 0;
    Outcome outcome;
    for (int tick = 0; tick < 10'000; ++tick) {
      now = now + milliseconds(1);
      if (has_bystander) turns.note_reply(now, ConnectionId{kWriterCount}, RequestId{1});
      if (has_busy_peers) turns.note_peer_input(now, GetParam());
      for (std::uint64_t i = 0; i < kWriterCount; ++i) {
        while (!is_waiting[i] && out[i] < depth) {
          ++out[i];
          const RequestId id{++numbers[i]};
          is_waiting[i] = turns.must_wait(now, ConnectionId{i}, {id, GetParam()}, 0);
          if (!is_waiting[i]) in_turn.emplace_back(i, id);
        }
      }
      while (const auto granted = turns.take_granted(now)) {
        const std::uint64_t i = to_number(*granted);
        is_waiting[i] = false;
        in_turn.emplace_back(i, RequestId{numbers[i]});
      }
      if (tick >= 5000) {
        outcome.most_bytes_in_turn =
            std::max(outcome.most_bytes_in_turn, in_turn.size() * GetParam());
      }
      if (in_turn.empty()) turns.note_spare_time(milliseconds(1));
      for (done = in_turn.empty() ? 0 : done + kBytesPerTick;
           done >= GetParam() && !in_turn.empty(); done -= GetParam(), in_turn.pop_front()) {
        turns.note_reply(now, ConnectionId{in_turn.front().first}, in_turn.front().second);
        --out[in_turn.front().first];
        outcome.written_bytes += GetParam();
      }
    }
    return outcome;
  }

  UploadTurns turns{Random(1)};
  Instant now;
};

TEST_P(BusyUploads, LeaveLittleAheadOfABystander) {
  const Outcome outcome = run(true);
  EXPECT_LE(outcome.most_bytes_in_turn, std::max<std::size_t>(GetParam(), 1'500'000));
  EXPECT_GE(outcome.written_bytes, 200'000'000U);
}

TEST_P(BusyUploads, UseTheWholeWindowAndNeverPauseWithoutOne) {
  const Outcome outcome = run(false, true);
  EXPECT_GT(outcome.most_bytes_in_turn, kUploadWindowBytes / 2);
  EXPECT_GE(outcome.written_bytes, 390'000'000U);
}

TEST_P(BusyUploads, GoOnHoweverMuchPeersSend) {
  EXPECT_GE(run(true, true).written_bytes, 5 * GetParam());
}

INSTANTIATE_TEST_SUITE_P(Sizes, BusyUploads,
                         ::testing::Values(10'000, 60'000, 300'000, 1U << 20, 8U << 20));

TEST_F(Uploads, ThatExceedTheWindowPauseWhilePeersSendTheirs) {
  now = now + milliseconds(200);
  turns.note_reply(now, ConnectionId{20}, RequestId{1});
  EXPECT_TRUE(must_wait(10, kUploadWindowBytes));
  for (std::uint64_t i = 1; i <= kLargeAtATime; ++i) {
    turns.note_reply(now, ConnectionId{i}, RequestId{1});
  }
  for (std::uint64_t request = 2; request < 6; ++request) {
    now = now + UploadWindow::kPauseMax;
    turns.note_reply(now, ConnectionId{20}, RequestId{1});
    ASSERT_EQ(turns.take_granted(now), ConnectionId{10});
    EXPECT_TRUE(must_wait(10, kUploadWindowBytes, request));
    now = now + milliseconds(200);
    turns.note_reply(now, ConnectionId{10}, RequestId{request - 1});
    EXPECT_EQ(turns.take_granted(now), std::nullopt);
  }
  const Instant limit =
      now + (milliseconds(200) - UploadWindow::kFreeTime) * UploadWindow::kPausesPerGap;
  for (; now < limit - milliseconds(200); now = now + milliseconds(100)) {
    turns.note_peer_input(now, kUploadWindowBytes);
    EXPECT_EQ(turns.take_granted(now), std::nullopt);
  }
  now = limit;
  turns.note_peer_input(now, kUploadWindowBytes);
  EXPECT_EQ(turns.take_granted(now), ConnectionId{10});
}

TEST_F(Uploads, GetAWiderWindowBeforeTheyTimeOut) {
  constexpr std::size_t kBytes = 1U << 20;
  for (std::uint64_t i = 10; i < 100; ++i) must_wait(i, kBytes);
  std::vector<ConnectionId> in_turn{ConnectionId{1}, ConnectionId{2}, ConnectionId{3},
                                    ConnectionId{4}, ConnectionId{5}};
  const Instant late = now + UploadTurns::kWaitMax / 2;
  while (now < late) {
    EXPECT_TRUE(now < Instant{} + seconds(2) || in_turn.size() <= 1);
    now = now + milliseconds(100);
    turns.note_reply(now, ConnectionId{200}, RequestId{1});
    for (const ConnectionId each : std::exchange(in_turn, {})) {
      turns.note_reply(now, each, RequestId{1});
    }
    while (const auto granted = turns.take_granted(now)) in_turn.push_back(*granted);
  }
  EXPECT_EQ(in_turn.size(), 3U);
}

TEST_F(Uploads, InPartsKeepTheirTurnWhenOthersPassThem) {
  for (std::uint64_t i = 1; i <= kLargeAtATime; ++i) turns.forget(ConnectionId{i});
  EXPECT_FALSE(must_wait(10, 0));
  EXPECT_FALSE(must_wait(10, kLargeRequestBytes, 2));
  EXPECT_FALSE(must_wait(10, 0));
}

TEST_F(Uploads, DoNotWaitLongForThoseThatNeverEnd) {
  for (std::uint64_t i = 10; i < 100; ++i) EXPECT_TRUE(must_wait(i, 0));
  EXPECT_EQ(turns.take_granted(now + UploadTurns::kLease), ConnectionId{10});
  EXPECT_EQ(turns.take_granted(now + UploadTurns::kLease), std::nullopt);
  while (turns.take_granted(now + UploadTurns::kWaitMax)) continue;
  EXPECT_FALSE(turns.has_waiting());
}

TEST_F(Uploads, OfAFrontEndHoldOneTurnForEachConnectionUntilItServesNothing) {
  const ConnectionId first{1};
  const ConnectionId late{10};
  EXPECT_FALSE(turns.follow(now, late, {.number = 1, .bytes = kLargeFrontendRequestBytes - 1}));
  EXPECT_FALSE(turns.follow(now, first, {.number = 2, .bytes = kLarge, .is_serving = true}));
  EXPECT_TRUE(turns.follow(now, late, {.number = 1, .bytes = kLarge}));
  EXPECT_FALSE(turns.follow(now, first, {.number = 3, .is_serving = true}));
  EXPECT_EQ(turns.take_granted(now), std::nullopt);
  EXPECT_TRUE(turns.follow(now, late, {.number = 1, .bytes = kLarge}));
  EXPECT_FALSE(turns.follow(now, first, {.number = 3}));
  EXPECT_EQ(turns.take_granted(now), late);
  EXPECT_FALSE(turns.follow(now, late, {.number = 1, .bytes = kLarge}));
  EXPECT_EQ(turns.delayed_count(), 1U);
}

TEST(FrontendUploads, WaitWhileMemoryIsScarceButNotWithoutEnd) {
  bool is_scarce = true;
  UploadTurns turns([&is_scarce](std::size_t) { return is_scarce; });
  const Instant now;
  EXPECT_TRUE(turns.follow(now, ConnectionId{1}, {.bytes = kLarge}));
  EXPECT_TRUE(turns.follow(now, ConnectionId{2}, {.bytes = kUploadWindowBytes}));
  EXPECT_EQ(turns.take_granted(now + UploadTurns::kWaitMax), std::nullopt);
  is_scarce = false;
  EXPECT_EQ(turns.take_granted(now + UploadTurns::kWaitMax), ConnectionId{1});
  is_scarce = true;
  EXPECT_EQ(turns.take_granted(now + UploadTurns::kFrontendWaitMax), ConnectionId{2});
}

TEST(FrontendUploads, AreKnownToHaveWaitedLongUntilTheyHaveArrived) {
  std::size_t free_bytes = 0;
  UploadTurns turns([&free_bytes](std::size_t bytes) { return bytes > free_bytes; });
  const Instant now;
  const ConnectionId smaller{1};
  const ConnectionId larger{2};
  EXPECT_TRUE(turns.follow(now, larger, {.number = 1, .bytes = 2 * kLarge}));
  EXPECT_TRUE(turns.follow(now, smaller, {.number = 1, .bytes = kLarge}));
  free_bytes = kLarge;
  EXPECT_EQ(turns.take_granted(now + UploadTurns::kLongWait - milliseconds(1)), smaller);
  EXPECT_FALSE(turns.has_waited_long(smaller));
  free_bytes = 2 * kLarge;
  const Instant later = now + UploadTurns::kLongWait;
  EXPECT_EQ(turns.take_granted(later), larger);
  EXPECT_FALSE(turns.follow(later, larger, {.number = 1, .bytes = 2 * kLarge}));
  EXPECT_TRUE(turns.has_waited_long(larger));
  EXPECT_FALSE(turns.follow(later, larger, {.number = 2, .bytes = kLarge}));
  EXPECT_FALSE(turns.has_waited_long(larger));
}

}  // namespace
}  // namespace dynakv
