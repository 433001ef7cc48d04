// A non-member relays what only members can coordinate, and answers each request once.
#include "dynakv/protocol/requests/admission/forwarder.h"

#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "tests/cpp/support/machine_state.h"

namespace dynakv::testing {
namespace {

class Relaying : public ::testing::Test {
 protected:
  Relaying() {
    state_.view.adopt(first_layout({{.id = member_, .name = "n1"}}, copies(1), {}).value());
    state_.view.set_up(member_);
  }

  std::vector<Send> take_sends() {
    std::vector<Send> sends;
    for (Effect& effect : out_.take()) {
      if (auto* send = std::get_if<Send>(&effect)) sends.push_back(std::move(*send));
    }
    return sends;
  }
  Send relay(Body request) {
    relay_.relay(state_.now, client_, std::move(request), out_);
    return std::move(take_sends().at(0));
  }
  static ScanRequest scan() { return {.time_left = seconds(1)}; }

  const NodeId member_ = MachineState::other(1);
  const Origin client_{{4, 4}, RequestId{77}};
  MachineState state_;
  NodeHealth health_{state_.view, milliseconds(500)};
  Forwarder relay_{state_.identity, state_.view, state_.membership, health_};
  Outbox out_;
};

TEST_F(Relaying, OnlyANonMemberRelaysAndOnlyForClients) {
  EXPECT_TRUE(relay_.relays(client_.node, scan()));
  EXPECT_FALSE(relay_.relays(member_, scan()));
  EXPECT_FALSE(relay_.relays(client_.node, LayoutRequest{}));
  state_.view.adopt(state_.layout_of(2));
  EXPECT_FALSE(relay_.relays(client_.node, scan()));
}

TEST_F(Relaying, OnlyTheChosenMembersFirstReplyCounts) {
  const Send sent = relay(LayoutChange{"next", seconds(1)});
  ASSERT_EQ(sent.to.front(), member_);
  for (const NodeId& from : {MachineState::other(2), member_, member_}) {
    const LayoutReply reply{from == member_ ? "chosen" : "forged"};
    relay_.handle_message(state_.now, from, {sent.message.id, reply}, out_);
  }
  const std::vector<Send> replies = take_sends();
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_EQ(replies[0].message.id, client_.request);
  EXPECT_EQ(relay_.take_layout_heard(), "chosen");
}

TEST_F(Relaying, ALostChangeIsInDoubtAndALateScanIsNot) {
  relay(LayoutChange{"next", seconds(1)});
  relay_.handle_peer_down(state_.now, member_, out_);
  EXPECT_TRUE(get_as<ErrorReply>(take_sends().at(0).message.body).in_doubt);
  relay(scan());
  state_.now.steady = state_.now.steady + seconds(1);
  relay_.handle_timer(state_.now, {TimerKind::forward_deadline}, out_);
  EXPECT_FALSE(get_as<ErrorReply>(take_sends().at(0).message.body).in_doubt);
  EXPECT_EQ(relay_.in_flight().requests, 0u);
}

TEST_F(Relaying, AStalledMemberIsAvoidedAndItsReadsAreGivenUp) {
  const NodeId other = MachineState::other(2);
  state_.view.adopt(
      first_layout({{.id = member_, .name = "n1"}, {.id = other, .name = "n2"}}, copies(1), {})
          .value());
  relay(scan());
  relay(LayoutChange{"next", seconds(1)});
  state_.view.set_up(other);
  state_.view.set_sick({{member_, {Symptom::unresponsive, true}}});
  for (int i = 0; i < 20; ++i) EXPECT_EQ(relay(scan()).to.front(), other);
  relay_.give_up_stalled(state_.now.steady + milliseconds(600), out_);
  const std::vector<Send> replies = take_sends();
  ASSERT_EQ(replies.size(), 1u) << "the change may still be chosen";
  EXPECT_FALSE(get_as<ErrorReply>(replies[0].message.body).in_doubt);
}

TEST_F(Relaying, RequestsBeyondTheLimitAreRefused) {
  for (std::size_t i = 0; i < Forwarder::kRelayedCountMax; ++i) {
    ASSERT_EQ(relay(scan()).to.front(), member_);
  }
  EXPECT_EQ(get_as<ErrorReply>(relay(scan()).message.body).error.code, ErrorCode::overloaded);
}

}  // namespace
}  // namespace dynakv::testing
