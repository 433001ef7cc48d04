// Large requests take turns: few at a time, the modest sender first, and none for ever.
#include "dynakv/node/net/upload_turns.h"

#include <gtest/gtest.h>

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

TEST_F(Uploads, DoNotWaitForOthersThatLeaveTheNodeIdle) {
  EXPECT_TRUE(must_wait(10, kUploadWindowBytes));
  turns.note_spare_time(UploadTurns::kSpareLease / 2);
  EXPECT_EQ(turns.take_granted(now), std::nullopt);
  EXPECT_LE(turns.next_look(), now + UploadTurns::kSpareLease / 2);
  turns.note_spare_time(UploadTurns::kSpareLease / 2);
  EXPECT_EQ(turns.take_granted(now), ConnectionId{10});
  EXPECT_EQ(turns.next_look(), Instant::far_future());
}

class HugeUploads : public Uploads {
 protected:
  static constexpr Duration kTook = milliseconds(200);

  /// One upload has been answered, and another waits.
  void end_one(std::size_t waiting_bytes, bool has_bystander, bool has_peers = true) {
    EXPECT_TRUE(must_wait(10, waiting_bytes));
    if (has_peers) turns.note_peer_input(now, kHugeMessageBytes);
    now = now + kTook;
    if (has_bystander) turns.note_reply(now, ConnectionId{20}, RequestId{1});
    turns.note_reply(now, ConnectionId{1}, RequestId{1});
  }
};

TEST_F(HugeUploads, PauseBesideSmallRequestsForAPartOfTheLastTurn) {
  end_one(kHugeMessageBytes, true);
  EXPECT_EQ(turns.take_granted(now), std::nullopt);
  EXPECT_EQ(turns.take_granted(now + kTook), ConnectionId{10});
}

TEST_F(HugeUploads, DoNotPauseWithoutSmallRequests) {
  end_one(kHugeMessageBytes, false);
  EXPECT_EQ(turns.take_granted(now), ConnectionId{10});
}

TEST_F(HugeUploads, DoNotPauseUnlessPeersHaveSomeToo) {
  end_one(kHugeMessageBytes, true, false);
  EXPECT_EQ(turns.take_granted(now), ConnectionId{10});
}

TEST_F(HugeUploads, DoNotPauseForTheSmallerValuesOfTheirWriters) {
  EXPECT_TRUE(must_wait(2, kLargeRequestBytes, 2));
  turns.note_reply(now, ConnectionId{2}, RequestId{1});
  EXPECT_EQ(turns.take_granted(now), ConnectionId{2});
  turns.note_reply(now, ConnectionId{2}, RequestId{2});
  EXPECT_FALSE(must_wait(6, kLarge));
  end_one(kHugeMessageBytes, false);
  EXPECT_EQ(turns.take_granted(now), ConnectionId{10});
}

TEST_F(HugeUploads, PauseForAClientThatHasSentNoneForAWhile) {
  now = now + UploadTurns::kHugeSenderTime;
  EXPECT_FALSE(must_wait(1, kUploadWindowBytes, 2));
  EXPECT_TRUE(must_wait(10, kHugeMessageBytes));
  turns.note_peer_input(now, kHugeMessageBytes);
  now = now + kTook;
  turns.note_reply(now, ConnectionId{2}, RequestId{2});
  turns.note_reply(now, ConnectionId{1}, RequestId{2});
  EXPECT_EQ(turns.take_granted(now), std::nullopt);
}

TEST_F(HugeUploads, DoNotMakeSmallerOnesPause) {
  end_one(kHugeMessageBytes - 1, true);
  EXPECT_EQ(turns.take_granted(now), ConnectionId{10});
}

TEST_F(HugeUploads, PauseWhilePeersSendTheirsButNotForLong) {
  const Instant limit = now + UploadBackoff::kGapMax;
  end_one(kHugeMessageBytes, true);
  for (; now < limit; now = now + kTook) {
    turns.note_reply(now, ConnectionId{20}, RequestId{1});
    turns.note_peer_input(now, kHugeMessageBytes);
    EXPECT_EQ(turns.take_granted(now), std::nullopt);
  }
  turns.note_peer_input(now, kHugeMessageBytes);
  EXPECT_EQ(turns.take_granted(now), ConnectionId{10});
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
