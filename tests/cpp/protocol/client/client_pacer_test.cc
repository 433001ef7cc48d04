// B48: a client's own burst is not taken for a slow node.
#include "dynakv/protocol/client/client_pacer.h"

#include <gtest/gtest.h>

#include <ranges>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

constexpr std::size_t kWindow = 8u << 20;
const NodeId kNode{1, 1};
const NodeId kOther{2, 2};

RequestId request(std::uint64_t number) { return static_cast<RequestId>(number); }

ClientPacer::Waiting waiting(std::uint64_t number, Instant since = {}) {
  return {OperationId{number}, since, since + seconds(1)};
}

/// Sends reads until the window is full; returns how many.
int fill_with_reads(ClientPacer& pacer, std::uint64_t first_request = 1) {
  int count = 0;
  while (pacer.has_room(kNode)) {
    pacer.note_read_sent(kNode, request(first_request + static_cast<std::uint64_t>(count++)), {});
  }
  return count;
}

TEST(ClientPacer, LetsSmallRequestsPassLargeValuesButNotEachOther) {
  ClientPacer pacer(kWindow);
  pacer.note_write_sent(kNode, request(1), {}, kWindow);
  EXPECT_TRUE(pacer.lets_pass(kNode, kLargeValueBytes - 1, 7));
  EXPECT_FALSE(pacer.lets_pass(kNode, kLargeValueBytes, 7));
  for (std::uint64_t i = 2; i <= 512; ++i) pacer.note_write_sent(kNode, request(i), {}, 1);
  EXPECT_FALSE(pacer.lets_pass(kNode, 1, 7));
}

TEST(ClientPacer, LetsNoRequestPassOneForTheSameKey) {
  ClientPacer pacer(kWindow);
  pacer.note_write_sent(kNode, request(1), {}, kWindow);
  pacer.line_up(kNode, {.deadline = Instant::far_future(), .scope = 7});
  EXPECT_FALSE(pacer.lets_pass(kNode, 1, 7));
  EXPECT_TRUE(pacer.lets_pass(kNode, 1, 8));
  pacer.note_answered({}, kNode, request(1), std::nullopt);
  EXPECT_TRUE(pacer.take_next({}, kNode).has_value());
  EXPECT_TRUE(pacer.lets_pass(kNode, 1, 7));
}

TEST(ClientPacer, BoundsTheBytesOfWritesAndTheCountOfSmallOnes) {
  ClientPacer pacer(kWindow);
  for (std::uint64_t i = 1; i <= 8; ++i) {
    EXPECT_TRUE(pacer.has_room(kNode)) << i;
    pacer.note_write_sent(kNode, request(i), {}, 1u << 20);
  }
  EXPECT_FALSE(pacer.has_room(kNode));
  EXPECT_TRUE(pacer.has_room(kOther));
  pacer.note_answered({}, kNode, request(3), std::nullopt);
  EXPECT_TRUE(pacer.has_room(kNode));
  int small = 0;
  for (; pacer.has_room(kOther); ++small) {
    pacer.note_write_sent(kOther, request(static_cast<std::uint64_t>(100 + small)), {}, 0);
  }
  EXPECT_EQ(small, 512);
}

TEST(ClientPacer, LearnsFromAnswersHowManyReadsFit) {
  ClientPacer pacer(kWindow);
  const int first = fill_with_reads(pacer);
  EXPECT_LT(first, 64);
  for (int i = 1; i <= first; ++i) pacer.note_answered({}, kNode, request(std::uint64_t(i)), 100);
  const int small = fill_with_reads(pacer, 1000);
  EXPECT_GT(small, 300);
  // One large answer closes the window for what is already out.
  pacer.note_answered({}, kNode, request(1000), 1u << 20);
  EXPECT_FALSE(pacer.has_room(kNode));
  EXPECT_TRUE(pacer.is_busy(kNode));
}

TEST(ClientPacer, OnlyAWriteThatReadsCountsForItsAnswer) {
  ClientPacer pacer(kWindow);
  for (std::uint64_t i = 1; i <= 20; ++i) pacer.note_write_sent(kNode, request(i), {}, 10, true);
  pacer.note_write_sent(kNode, request(21), {}, 10);
  pacer.note_answered({}, kNode, request(21), 1u << 20);
  EXPECT_TRUE(pacer.has_room(kNode));
  pacer.note_answered({}, kNode, request(1), 1u << 20);
  EXPECT_FALSE(pacer.has_room(kNode));
}

TEST(ClientPacer, LetsAVeryLargeValueGoAlone) {
  ClientPacer pacer(kWindow);
  pacer.note_write_sent(kNode, request(1), {}, 0);
  EXPECT_TRUE(pacer.has_room(kNode));
  pacer.note_write_sent(kNode, request(2), {}, 16u << 20);
  EXPECT_FALSE(pacer.has_room(kNode));
}

TEST(ClientPacer, KeepsALineForEachNodeWhileItsWindowIsFull) {
  ClientPacer pacer(kWindow);
  pacer.note_write_sent(kNode, request(1), {}, kWindow);
  for (std::uint64_t i = 1; i <= 3; ++i) pacer.line_up(kNode, waiting(i));
  EXPECT_EQ(pacer.take_next({}, kNode), std::nullopt);
  pacer.note_answered({}, kNode, request(1), std::nullopt);
  EXPECT_EQ(pacer.take_next({}, kNode), OperationId{1});
  EXPECT_EQ(pacer.take_next({}, kOther), std::nullopt);
  EXPECT_EQ(pacer.forget(kNode).size(), 2u);
  EXPECT_EQ(pacer.take_next({}, kNode), std::nullopt);
}

// Who waited for long would be served too late, and so would all behind it.
TEST(ClientPacer, TakesTheNewestFirstWhenTheOldestHasLostHalfItsTime) {
  ClientPacer pacer(kWindow);
  for (std::uint64_t i = 1; i <= 6; ++i) {
    pacer.line_up(kNode, waiting(i, Instant{} + milliseconds(100 * std::int64_t(i))));
  }
  EXPECT_EQ(pacer.take_next(Instant{} + milliseconds(600), kNode), OperationId{1});
  EXPECT_EQ(pacer.take_next(Instant{} + milliseconds(701), kNode), OperationId{6});
  EXPECT_EQ(pacer.take_next(Instant{} + milliseconds(701), kNode), OperationId{5});
  // The time of 2 and 3 is over. 4 is late, but nobody is newer.
  EXPECT_EQ(pacer.take_next(Instant{} + milliseconds(1300), kNode), OperationId{4});
  EXPECT_EQ(pacer.take_next(Instant{} + milliseconds(1300), kNode), std::nullopt);
}

TEST(ClientPacer, SendsLessToWhoRefusesUntilItTakesMore) {
  ClientPacer pacer(kWindow);
  std::uint64_t next = 1;
  const auto fill = [&] {
    std::uint64_t count = 0;
    for (; pacer.has_room(kNode); ++count) pacer.note_write_sent(kNode, request(next++), {}, 0);
    return count;
  };
  EXPECT_EQ(fill(), 512u);
  for (std::uint64_t i = 1; i <= 512; ++i) pacer.note_refused({}, kNode, request(i));
  const std::uint64_t few = fill();
  EXPECT_LE(few, 5u);
  EXPECT_GE(few, 4u);
  // Each answer makes room for itself, and for one more; also when it is another error, as where
  // the condition of a write does not hold.
  const auto answer_all = [&] {
    for (std::uint64_t i = 513; i < next; ++i) {
      i % 2 == 0 ? pacer.note_answered({}, kNode, request(i), std::nullopt)
                 : pacer.note_failed({}, kNode, request(i));
    }
  };
  for (int doubling = 0; doubling < 7; ++doubling) {
    answer_all();
    (void)fill();
  }
  answer_all();
  EXPECT_EQ(fill(), 512u);
}

/// Fills the window with writes that may take a second, and answers them. Returns how many.
std::uint64_t answer_window_after(ClientPacer& pacer, Duration took) {
  std::uint64_t count = 0;
  while (pacer.has_room(kNode)) {
    pacer.note_write_sent(kNode, request(count++), {{}, Instant{} + seconds(1)}, 0);
  }
  for (std::uint64_t i = 0; i < count; ++i) {
    pacer.note_answered(Instant{} + took, kNode, request(i), std::nullopt);
  }
  return count;
}

TEST(ClientPacer, SendsLessWhileAnswersAreSlow) {
  ClientPacer pacer(kWindow);
  EXPECT_EQ(answer_window_after(pacer, milliseconds(1)), 512u);
  for (const std::uint64_t count : {512u, 256u, 128u, 64u, 32u}) {
    EXPECT_EQ(answer_window_after(pacer, milliseconds(300)), count);
  }
  EXPECT_GE(answer_window_after(pacer, milliseconds(900)), 32u);
  for (int i = 0; i < 4; ++i) (void)answer_window_after(pacer, milliseconds(20));
  EXPECT_EQ(answer_window_after(pacer, {}), 512u);
}

// Or a sudden flood would fill a window that the node needs seconds for.
TEST(ClientPacer, LearnsFromAPartOfTheWindowWhatAllOfItWouldTake) {
  ClientPacer pacer(kWindow);
  (void)answer_window_after(pacer, {});
  for (std::uint64_t i = 0; i < 2020; ++i) {
    if (i < 2000) pacer.note_write_sent(kNode, request(i), {{}, Instant{} + seconds(1)}, 0);
    if (i >= 20) pacer.note_answered(Instant{} + milliseconds(100), kNode, request(i - 20), {});
  }
  EXPECT_NEAR(answer_window_after(pacer, {}), 55, 15) << "20 take 100 ms, and 250 ms are allowed";
}

TEST(ClientPacer, SendsNoLessToWhoIsOnlyFarAway) {
  ClientPacer pacer(kWindow);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(answer_window_after(pacer, milliseconds(600)), 512u);
}

TEST(ClientPacer, PrefersTheFirstUnlessAnotherOwesFewer) {
  ClientPacer pacer(kWindow);
  const std::vector<NodeId> owners = {kNode, kOther};
  const auto idlest = [&] { return pacer.idlest_of(owners, ClientPacer::Kind::read); };
  std::uint64_t next = 1;
  for (; next <= kFewAnswers; ++next) {
    EXPECT_EQ(idlest(), kNode) << next;
    pacer.note_read_sent(kNode, request(next), {});
  }
  EXPECT_EQ(idlest(), kOther);
  for (; next <= 2 * kFewAnswers; ++next) pacer.note_read_sent(kOther, request(next), {});
  EXPECT_EQ(idlest(), kNode);  // as many
  pacer.note_read_sent(kNode, request(next), {});
  EXPECT_EQ(idlest(), kOther);
}

// A node whose disk is full answers reads, and refuses writes sooner than others store them.
TEST(ClientPacer, WhoRefusesIsNotTakenForIdle) {
  ClientPacer pacer(kWindow);
  const std::vector<NodeId> owners = {kNode, kOther};
  for (std::uint64_t i = 1; i <= 9; ++i) pacer.note_write_sent(kNode, request(i), {}, 0);
  pacer.note_write_sent(kOther, request(10), {}, 0);
  pacer.note_read_sent(kOther, request(11), {});
  EXPECT_EQ(pacer.idlest_of(owners, ClientPacer::Kind::write), kOther);
  pacer.note_failed({}, kOther, request(10));
  pacer.note_answered({}, kOther, request(11), 100);
  EXPECT_EQ(pacer.idlest_of(owners, ClientPacer::Kind::write), kNode);
  EXPECT_EQ(pacer.idlest_of(owners, ClientPacer::Kind::read), kOther);
  pacer.note_write_sent(kOther, request(12), {}, 0);
  pacer.note_answered({}, kOther, request(12), std::nullopt);
  EXPECT_EQ(pacer.idlest_of(owners, ClientPacer::Kind::write), kOther);
  // Few requests may fill the window of a node that was overloaded a moment ago.
  pacer.note_write_sent(kOther, request(13), {}, kWindow);
  EXPECT_EQ(pacer.idlest_of(owners, ClientPacer::Kind::write), kNode);
}

TEST(ClientPacer, ABurstEndsWithItsMomentOrItsCount) {
  ClientPacer pacer(kWindow);
  const std::vector<NodeId> owners = {kNode, kOther};
  const Instant now = Instant{} + seconds(1);
  const auto kind = ClientPacer::Kind::write;
  EXPECT_EQ(pacer.in_burst_of(now, owners, kind), NodeId{});
  for (std::uint64_t i = 1; i < kBurstCountMax; ++i) {
    pacer.note_write_sent(kOther, request(i), {now, now}, 100);
    EXPECT_EQ(pacer.in_burst_of(now, owners, kind), kOther) << i;
  }
  EXPECT_EQ(pacer.in_burst_of(now + microseconds(1), owners, kind), NodeId{});
  EXPECT_EQ(pacer.in_burst_of(now, std::vector{kNode}, kind), NodeId{}) << "it is no owner";
  pacer.note_write_sent(kOther, request(kBurstCountMax), {now, now}, 100);
  EXPECT_EQ(pacer.in_burst_of(now, owners, kind), NodeId{});
}

TEST(ClientPacer, NoBurstGoesToWhoFailsOrIsBusy) {
  const std::vector<NodeId> owners = {kNode, kOther};
  ClientPacer failing(kWindow);
  failing.note_write_sent(kNode, request(1), {}, 0);
  failing.note_failed({}, kNode, request(1));
  EXPECT_EQ(failing.in_burst_of({}, owners, ClientPacer::Kind::write), NodeId{});
  EXPECT_EQ(failing.in_burst_of({}, owners, ClientPacer::Kind::read), kNode);
  ClientPacer busy(kWindow);
  busy.note_write_sent(kNode, request(1), {}, kBusyBytes);
  EXPECT_EQ(busy.in_burst_of({}, owners, ClientPacer::Kind::write), NodeId{});
  ClientPacer full(kRequestOverheadBytes);
  full.note_write_sent(kNode, request(1), {}, 0);
  EXPECT_EQ(full.in_burst_of({}, owners, ClientPacer::Kind::write), NodeId{});
}

TEST(ClientPacer, CountsWhatHasEndedUntilItsAnswerIsLost) {
  ClientPacer pacer(kWindow);
  const Instant deadline = Instant{} + seconds(9);
  pacer.note_write_sent(kNode, request(1), {{}, deadline}, kWindow);
  pacer.expire(deadline + seconds(1));
  EXPECT_FALSE(pacer.has_room(kNode));
  pacer.expire(deadline + kAnswerLostAfter);
  EXPECT_TRUE(pacer.has_room(kNode));
  pacer.note_answered({}, kNode, request(1), std::nullopt);  // it comes after all
}

struct Sent {
  std::map<NodeId, int> writes;
  int total = 0;
};

class PacedClient : public ::testing::Test {
 protected:
  PacedClient() {
    cluster_.filter = [this](const NodeId&, const NodeId& to, const Message& message) {
      if (!holds_alternative<WriteRequest>(message.body)) return true;
      ++sent_.writes[to];
      ++sent_.total;
      return !holds_back_;
    };
  }
  std::vector<OperationId> begin_writes(int count, std::size_t bytes = 1u << 20) {
    std::vector<OperationId> operations;
    for (int i = 0; i < count; ++i) {
      operations.push_back(
          cluster_.begin_write(0, CoreCluster::put_of("k" + std::to_string(i), Bytes(bytes, 'x'))));
    }
    return operations;
  }

  CoreCluster cluster_{3};
  Sent sent_;
  bool holds_back_ = false;
};

TEST_F(PacedClient, SendsABurstAsTheNodesTakeIt) {
  for (const OperationId operation : begin_writes(100)) {
    EXPECT_TRUE(holds_alternative<WriteReply>(cluster_.finish(operation).outcome));
  }
  EXPECT_EQ(sent_.total, 100);
}

TEST_F(PacedClient, ManySmallRequestsStayTogether) {
  (void)begin_writes(9, 100);  // the client reads the clocks of the nodes
  cluster_.run();
  sent_ = {};
  holds_back_ = true;
  (void)cluster_.finish(begin_writes(60, 100).back());
  EXPECT_EQ(sent_.total, 60);
  EXPECT_GE(std::ranges::max(sent_.writes | std::views::values), 45);
}

TEST_F(PacedClient, AFewRequestsGoToTheFirstOwnersOfTheirKeys) {
  holds_back_ = true;
  (void)cluster_.finish(begin_writes(9, 100).back());
  EXPECT_GT(sent_.writes.size(), 1u);
}

TEST_F(PacedClient, WhatWasNeverSentIsNeverInDoubt) {
  holds_back_ = true;
  int in_doubt = 0;
  int never_sent = 0;
  for (const OperationId operation : begin_writes(100)) {
    const Reply reply = cluster_.finish(operation);
    const auto& error = get_as<ErrorReply>(reply.outcome);
    EXPECT_EQ(error.error.code, ErrorCode::timeout);
    ++(error.in_doubt ? in_doubt : never_sent);
  }
  EXPECT_EQ(in_doubt, sent_.total);
  EXPECT_GT(never_sent, 50);
  for (const auto& [node, count] : sent_.writes) EXPECT_LE(count, 8);
}

TEST_F(PacedClient, ACancelledWriteIsInDoubtOnlyIfItWasSent) {
  holds_back_ = true;
  const auto operations = begin_writes(100);
  cluster_.run();
  const auto is_in_doubt = [&](OperationId operation) {
    return cluster_.client(0).cancel(operation);
  };
  EXPECT_EQ(std::ranges::count_if(operations, is_in_doubt), sent_.total);
  EXPECT_GT(sent_.total, 0);
  EXPECT_LT(sent_.total, 50);
}

// A node that keeps what it is sent and says nothing: what waits for it goes elsewhere.
TEST_F(PacedClient, TheLineOfASilentNodeMovesOn) {
  const NodeId silent = cluster_.id(0);
  cluster_.filter = [&](const NodeId&, const NodeId& to, const Message&) { return to != silent; };
  int done = 0;
  for (const OperationId operation : begin_writes(100)) {
    done += holds_alternative<WriteReply>(cluster_.finish(operation).outcome) ? 1 : 0;
  }
  EXPECT_GE(done, 92);
}

}  // namespace
}  // namespace dynakv::testing
