// I28: a write that is delayed at any hop does not remove a value that was written after it ended.
#include <optional>
#include <utility>

#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/routing/peer_clocks.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

class LateWrites : public ::testing::TestWithParam<const char*> {
 protected:
  WriteOperation write_of(const Bytes& value, WriteKind kind = WriteKind::put) const {
    WriteOperation write = CoreCluster::put_of("k", value, {}, GetParam());
    write.kind = kind;
    write.precondition = Precondition::overwrite;
    return write;
  }
  /// Holds back the next message that `is_wanted` selects.
  template <typename Predicate>
  void hold_next(Predicate is_wanted) {
    cluster.filter = [this, is_wanted](const NodeId& from, const NodeId& to, const Message& sent) {
      if (held || !is_wanted(sent)) return true;
      held = CoreCluster::Envelope{from, to, sent};
      return false;
    };
  }
  /// Another client writes, and only then the held message arrives.
  void expect_a_later_value_to_survive() {
    ASSERT_TRUE(held.has_value());
    cluster.advance(milliseconds(10));
    ASSERT_FALSE(CoreCluster::error_of(cluster.write(1, write_of("new"))));
    cluster.advance(milliseconds(10));
    if (held) cluster.queue.push_back(std::move(*held));
    cluster.run();
    const Reply read = cluster.get(2, "k", {.quorum = QuorumSize::all()}, GetParam());
    EXPECT_TRUE(CoreCluster::values_of(read).contains("new"));
  }
  /// Every key has one of these nodes outside its owners.
  std::string non_owner() {
    const std::vector<NodeId> owners = cluster.core(0).owners_of({GetParam(), "k"});
    int node = 0;
    while (std::ranges::count(owners, cluster.id(node)) != 0) ++node;
    return cluster.node(node).name;
  }

  CoreCluster cluster{4, {}, {{"lww", {.kind = ObjectKind::last_write_wins}}}};
  std::optional<CoreCluster::Envelope> held;
};

bool is_client_write(const Message& message) {
  return holds_alternative<WriteRequest>(message.body);
}

bool is_forwarded_write(const Message& message) {
  const auto* write = get_if<WriteRequest>(&message.body);
  return write != nullptr && write->head.forwarded;
}

TEST_P(LateWrites, ADeleteThatWaitedInFrontOfItsCoordinator) {
  ASSERT_FALSE(CoreCluster::error_of(cluster.write(0, write_of("old"))));
  hold_next(is_client_write);
  EXPECT_EQ(CoreCluster::error_of(cluster.write(0, write_of("", WriteKind::remove))),
            ErrorCode::timeout);
  expect_a_later_value_to_survive();
}

TEST_P(LateWrites, AnOverwriteThatWaitedBehindAForwarder) {
  cluster.client_options.prefer = non_owner();
  ASSERT_FALSE(CoreCluster::error_of(cluster.write(0, write_of("old"))));
  hold_next(is_forwarded_write);
  EXPECT_TRUE(CoreCluster::error_of(cluster.write(0, write_of("late"))));
  expect_a_later_value_to_survive();
}

INSTANTIATE_TEST_SUITE_P(Kinds, LateWrites, ::testing::Values("default", "lww"));

class EndedEarly : public LateWrites {};

TEST_P(EndedEarly, ACancelledDeleteThatArrivesBeforeItsDeadline) {
  ASSERT_FALSE(CoreCluster::error_of(cluster.write(0, write_of("old"))));
  hold_next(is_client_write);
  const OperationId operation = cluster.begin_write(0, write_of("", WriteKind::remove));
  cluster.run();
  EXPECT_TRUE(cluster.client(0).cancel(operation)) << "it is in doubt";
  expect_a_later_value_to_survive();
}

INSTANTIATE_TEST_SUITE_P(Siblings, EndedEarly, ::testing::Values("default"));

class PausedCoordinator : public LateWrites {};

TEST_P(PausedCoordinator, DoesNotWriteAfterAReadThatEndedPastTheDeadline) {
  ASSERT_FALSE(CoreCluster::error_of(cluster.write(0, write_of("old"))));
  std::vector<CoreCluster::Envelope> answers;
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (!holds_alternative<ReplicaGetReply>(message.body)) return true;
    answers.push_back({from, to, message});
    return false;
  };
  cluster.begin_write(0, write_of("", WriteKind::remove));
  cluster.run();
  ASSERT_FALSE(answers.empty());
  cluster.filter = nullptr;
  // The answers are handled before any timer. The steady clock stands still, as in a suspend.
  cluster.now.wall.milliseconds += 600'000;
  const NodeId coordinator = answers.front().to;
  Outbox out;
  NodeCore& core = cluster.core(cluster.index_of(coordinator));
  for (auto& [from, to, answer] : answers) {
    core.handle_message(cluster.now, from, std::move(answer), out);
  }
  int readings = 0;
  for (const Effect& effect : out.take()) {
    const auto* send = std::get_if<Send>(&effect);
    if (send == nullptr) continue;
    EXPECT_FALSE(holds_alternative<ReplicaPut>(send->message.body));
    readings += holds_alternative<ClockReading>(send->message.body) ? 1 : 0;
  }
  EXPECT_EQ(readings, 1);
}

INSTANTIATE_TEST_SUITE_P(Registers, PausedCoordinator, ::testing::Values("lww"));

TEST(PeerClocks, ADeadlinePassesAtThePeerNoLaterThanHereWhateverItsClockSays) {
  const NodeId peer{1, 1};
  const Now there{Instant{} + seconds(7'000), WallTime{123'000}};
  const Instant here = Instant{} + seconds(5);
  PeerClocks clocks;
  WriteRequest write{.has_deadline = true, .deadline = clocks.deadline_at(peer, here + seconds(2))};
  EXPECT_TRUE(is_expired(write, there)) << "without a reading";

  clocks.note(peer, ClockReading::of(there), here);
  write.deadline = clocks.deadline_at(peer, here + seconds(2));
  const auto after = [&](std::int64_t ms) {
    return Now{there.steady + milliseconds(ms), {there.wall.milliseconds + ms}};
  };
  EXPECT_FALSE(is_expired(write, after(1800)));
  EXPECT_TRUE(is_expired(write, after(1900))) << "two seconds on a clock that is 5 % slow";
  EXPECT_TRUE(is_expired(write, {after(1900).steady, there.wall})) << "the wall clock was set back";
  EXPECT_EQ(local_deadline(write.deadline, there), there.steady + milliseconds(1875));

  clocks.forget(peer);
  write.deadline = clocks.deadline_at(peer, here + seconds(2));
  EXPECT_TRUE(is_expired(write, there));
}

}  // namespace
}  // namespace dynakv::testing
