#include "dynakv/protocol/membership/clock_keeper.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "tests/cpp/support/machine_state.h"

namespace dynakv::testing {
namespace {

/// The keeper of the first of three members, whose clocks have agreed once.
class ClockKeeperTest : public ::testing::Test {
 protected:
  static constexpr std::int64_t kHourMs = 3'600'000;

  ClockKeeperTest() {
    state.view.adopt(state.layout_of(3));
    for (const int i : {1, 2}) state.view.set_up(MachineState::other(i));
    restart("boot-1");
    answer(1);
  }

  void restart(const char* boot_id) {
    state.end_step();
    keeper = std::make_unique<ClockKeeper>(state.identity, state.view, *state.store);
    keeper->load({boot_id, "place-1"});
    EXPECT_TRUE(keeper->start(own(), out).has_value());
  }

  Now own() const { return {state.now.steady, {state.now.wall.milliseconds + own_error_ms}}; }
  Now read() { return keeper->read(own(), out); }
  /// Of the time that the node uses.
  std::int64_t error_ms() {
    return std::abs(read().wall.milliseconds - state.now.wall.milliseconds);
  }

  void pass(Duration span) {
    state.now.steady = state.now.steady + span;
    state.now.wall.milliseconds += span.milliseconds();
    keeper->handle_timer(read(), {TimerKind::clock_poll, 0}, out);
  }

  RequestId last_question() {
    for (const Effect& effect : out.take()) {
      if (const auto* send = std::get_if<Send>(&effect)) question = send->message.id;
    }
    return question;
  }

  GossipHead head(WallTime wall) const { return {state.view.layout().cluster, {}, {}, wall}; }
  void deliver(int member, RequestId id, WallTime wall) {
    keeper->note_gossip(read(), MachineState::other(member), {id, GossipDelta{head(wall), {}, {}}},
                        out);
  }
  void answer(int member) { deliver(member, last_question(), state.now.wall); }

  bool holds_write(Duration time_left = seconds(10), std::size_t bytes = 1) {
    WriteRequest request;
    request.head.time_left = time_left;
    request.value = Bytes(bytes, 'v');
    Message message{RequestId{1}, std::move(request)};
    const Now now = read();
    return keeper->is_in_doubt() && keeper->holds(now, {5, 5}, message, out);
  }

  MachineState state;
  std::unique_ptr<ClockKeeper> keeper;
  Outbox out;
  RequestId question{};
  std::int64_t own_error_ms = 0;
};

TEST_F(ClockKeeperTest, TheShardsOfAMachineHaveOneVote) {
  for (const bool is_own_machine : {true, false}) {
    // Of six members, four are shards of the machine whose clock is ahead.
    std::vector<Member> members = state.layout_of(6).members;
    std::vector<int> shards{1, 2, 3, is_own_machine ? 0 : 4};
    for (Member& member : members) {
      if (std::ranges::count(shards, member.name.back() - '0') != 0) member.zone = "dc1/r1/big";
    }
    Layout layout = first_layout(members, state.view.layout().defaults(), {}).value();
    layout.version = LayoutVersion{to_number(state.view.version()) + 1};
    state.view.adopt(layout);
    for (int i = 1; i < 6; ++i) state.view.set_up(MachineState::other(i));
    own_error_ms = is_own_machine ? kHourMs : 0;
    restart(is_own_machine ? "boot-2" : "boot-3");
    const RequestId asked = last_question();
    for (int i = 1; i < 6; ++i) {
      const bool is_shard = std::ranges::count(shards, i) != 0;
      deliver(i, asked, {state.now.wall.milliseconds + (is_shard ? kHourMs : 0)});
    }
    EXPECT_FALSE(keeper->is_in_doubt());
    EXPECT_LE(error_ms(), 1) << is_own_machine;
  }
}

TEST_F(ClockKeeperTest, DoesNothingWhileTheClocksAgree) {
  state.end_step();
  (void)out.take();
  pass(seconds(3600));
  deliver(2, RequestId{7}, state.now.wall);
  EXPECT_FALSE(holds_write());
  EXPECT_TRUE(out.take().empty());
  EXPECT_FALSE(state.store->has_pending());
}

TEST_F(ClockKeeperTest, AJumpIsNotBelievedBeforeOrAfterThePoll) {
  own_error_ms = kHourMs;
  EXPECT_EQ(error_ms(), 0);
  EXPECT_TRUE(holds_write());
  answer(1);
  EXPECT_FALSE(keeper->has_released());
  answer(2);
  EXPECT_EQ(keeper->take_released().size(), 1U);
  EXPECT_EQ(error_ms(), 0);
  EXPECT_EQ(keeper->error_ms(), kHourMs);
}

// Otherwise its answer would put the time of a node that has just booted in dispute.
TEST_F(ClockKeeperTest, ANodeWithAWrongClockAddsTheAgreedTimeToItsAnswers) {
  const auto reports_agreed_time = [this] {
    const Now now = read();
    out.take();
    const Message asked{RequestId{7}, GossipDigest{{.wall = state.now.wall}, {}}};
    keeper->note_gossip(now, MachineState::other(1), asked, out);
    return std::ranges::any_of(out.take(), [](const Effect& effect) {
      const auto* send = std::get_if<Send>(&effect);
      return send != nullptr && holds_alternative<ClockReading>(send->message.body);
    });
  };
  EXPECT_FALSE(reports_agreed_time());
  own_error_ms = -kHourMs;
  EXPECT_TRUE(reports_agreed_time());
}

TEST_F(ClockKeeperTest, AfterASuspendWritesWaitForFreshAnswers) {
  own_error_ms = 600;
  read();
  const RequestId earlier = last_question();
  const WallTime before = state.now.wall;
  pass(ClockKeeper::kPollTime);
  state.now.wall.milliseconds += kHourMs;  // the steady clock has stood still
  EXPECT_TRUE(holds_write());
  deliver(1, earlier, before);
  deliver(2, earlier, before);
  EXPECT_FALSE(keeper->has_released());
  answer(1);
  EXPECT_TRUE(keeper->has_released());
  EXPECT_EQ(read().wall, own().wall);
}

TEST_F(ClockKeeperTest, WithoutAnswersAWriteWaitsForHalfOfItsTimeAtMost) {
  own_error_ms = -kHourMs;
  EXPECT_TRUE(holds_write(milliseconds(200)));
  pass(milliseconds(99));
  EXPECT_FALSE(keeper->has_released());
  pass(milliseconds(1));
  EXPECT_EQ(keeper->take_released().size(), 1U);
  EXPECT_FALSE(holds_write());
  EXPECT_EQ(error_ms(), 0);
}

TEST_F(ClockKeeperTest, AClockThatKeepsJumpingDoesNotExtendTheWait) {
  own_error_ms = kHourMs;
  EXPECT_TRUE(holds_write());
  for (int i = 0; i < 10; ++i) {
    own_error_ms += kHourMs;
    pass(ClockKeeper::kPollTime / 10);
    EXPECT_EQ(keeper->has_released(), i == 9);
  }
}

TEST_F(ClockKeeperTest, TheAgreedTimeOutlivesTheProcessButNotTheBoot) {
  restart("boot-1");
  EXPECT_FALSE(holds_write());
  own_error_ms = kHourMs;
  restart("boot-1");
  EXPECT_EQ(error_ms(), 0);
  restart("boot-2");
  EXPECT_TRUE(keeper->awaits_first_time());
  pass(ClockKeeper::kFirstPollTime);
  EXPECT_FALSE(holds_write());
  EXPECT_EQ(error_ms(), kHourMs);
}

TEST_F(ClockKeeperTest, AWriteThatCannotWaitIsRefusedOnlyWithoutAnAgreedTime) {
  own_error_ms = kHourMs;
  EXPECT_FALSE(holds_write(seconds(10), kEarlyMessageBytesMax + 1));
  restart("boot-2");
  (void)out.take();
  EXPECT_TRUE(holds_write(seconds(10), kEarlyMessageBytesMax + 1));
  const std::vector<Effect> effects = out.take();
  ASSERT_EQ(effects.size(), 1U);
  EXPECT_EQ(get_as<ErrorReply>(std::get<Send>(effects[0]).message.body).error.code,
            ErrorCode::not_ready);
}

TEST_F(ClockKeeperTest, DelayedGossipOnlyBeginsAPoll) {
  const RequestId first = last_question();
  const WallTime before = state.now.wall;
  pass(seconds(600));
  deliver(1, RequestId{7}, before);
  deliver(2, RequestId{7}, before);
  EXPECT_NE(last_question(), first);
  EXPECT_FALSE(holds_write());
  EXPECT_EQ(error_ms(), 0);
}

}  // namespace
}  // namespace dynakv::testing
