// Which nodes count as sick, given how they answer probes.
#include "dynakv/protocol/membership/node_health.h"

#include <gtest/gtest.h>

#include <map>
#include <utility>

#include "dynakv/protocol/messages/admin/status_messages.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv {
namespace {

/// Four nodes, at each of which a request is always overdue.
class NodeHealthTest : public ::testing::Test {
 protected:
  struct Peer {
    Duration round_trip = milliseconds(1);
    bool answers = true;
    bool drops_large_packets = false;
    std::uint32_t request_count = 0;
    Symptom symptom = Symptom::none;
  };

  NodeHealthTest() {
    view_.adopt(layout_);
    for (const Member& member : layout_.members) view_.set_up(member.id);
  }

  const NodeId& id(std::size_t node) const { return layout_.members.at(node).id; }
  Peer& peer(std::size_t node) { return peers_[id(node)]; }
  NodeHealth& health() { return health_; }
  Instant now() const { return now_; }
  void note_transfer(const NodeId& node) {
    view_.note_transfer(now_, node);
    health_.note_reply(now_, node);
  }
  void stop_requests() { has_requests_ = false; }
  void move_away(std::size_t node) {
    layout_.members.at(node).zone = "dc2/r0";
    peer(node).round_trip = milliseconds(300);
    view_.adopt(layout_);
  }

  /// Returns the time until some node is sick, or with `false` until none is; at most `limit`.
  Duration run_until_sick(bool is_sick, Duration limit = seconds(60)) {
    const Instant begun = now_;
    while (now_ - begun < limit && health_.sick().empty() == is_sick) tick();
    return now_ - begun;
  }

 private:
  void tick() {
    now_ = now_ + NodeHealth::kInterval;
    for (; !answers_.empty() && answers_.begin()->first <= now_; answers_.erase(answers_.begin())) {
      const auto& [at, answer] = *answers_.begin();
      health_.note_report(at, answer.first, answer.second);
    }
    for (const NodeId& node : view_.up()) {
      if (has_requests_) health_.note_waiting(now_, node, now_ - seconds(1));
    }
    Outbox out;
    health_.advance(now_, RequestId{}, out);
    for (const Effect& effect : out.effects()) answer(std::get<Send>(effect));
  }

  void answer(const Send& send) {
    const HealthProbe& probe = get_as<StatusRequest>(send.message.body).probe;
    const Peer& asked = peers_[send.to.front()];
    if (!asked.answers || (asked.drops_large_packets && probe.padding.size() > 1400)) return;
    HealthReport report{probe.sent_at, probe.padding};
    report.request_count = asked.request_count;
    report.symptom = asked.symptom;
    answers_.emplace(now_ + asked.round_trip, std::pair(send.to.front(), report));
  }

  Layout layout_ = test::make_layout(4, 1, {}, {100});
  ClusterView view_;
  NodeHealth health_{view_, milliseconds(500)};
  Instant now_;
  bool has_requests_ = true;
  std::map<NodeId, Peer> peers_;
  std::multimap<Instant, std::pair<NodeId, HealthReport>> answers_;
};

TEST_F(NodeHealthTest, ANodeWithASlowDiskIsStalledOnceItsRoundTripsAreLong) {
  peer(0).symptom = Symptom::slow_disk;
  run_until_sick(true);
  EXPECT_FALSE(health().is_stalled(id(0)));
  peer(0).round_trip = seconds(2);
  run_until_sick(false, seconds(5));
  for (int i = 0; i < 100; ++i) {
    run_until_sick(false, NodeHealth::kInterval);
    ASSERT_TRUE(health().is_stalled(id(0))) << i;
  }
}

TEST_F(NodeHealthTest, PromptRequestsCauseNoProbes) {
  Outbox out;
  health().note_waiting(now() + milliseconds(24), id(0), now());
  health().advance(now() + milliseconds(24), RequestId{}, out);
  EXPECT_TRUE(out.empty());
  health().note_waiting(now() + milliseconds(25), id(0), now());
  health().advance(now() + milliseconds(25), RequestId{}, out);
  EXPECT_EQ(out.effects().size(), 1U);
}

TEST_F(NodeHealthTest, ASilentNodeIsStalledAfterTheTimeoutAndRecoversThroughProbes) {
  peer(0).answers = false;
  EXPECT_EQ(run_until_sick(true), milliseconds(550));
  EXPECT_EQ(health().sick().at(id(0)).symptom, Symptom::unresponsive);
  EXPECT_TRUE(health().is_stalled(id(0)));
  peer(0).answers = true;
  const Duration probation = run_until_sick(false);
  EXPECT_GE(probation, seconds(1));
  EXPECT_LE(probation, seconds(2));
}

TEST_F(NodeHealthTest, ASlowNodeIsSickButNotStalled) {
  peer(0).round_trip = milliseconds(19);
  EXPECT_EQ(run_until_sick(true), seconds(60));
  peer(0).round_trip = milliseconds(20);
  EXPECT_LE(run_until_sick(true), seconds(1));
  EXPECT_EQ(health().sick().at(id(0)).symptom, Symptom::slow);
  EXPECT_FALSE(health().is_stalled(id(0)));
  EXPECT_EQ(run_until_sick(false), seconds(60));
}

TEST_F(NodeHealthTest, EqualSlownessIsNoSickness) {
  for (const int delay : {100, 700, 2000}) {
    for (std::size_t node = 0; node < 4; ++node) peer(node).round_trip = milliseconds(delay);
    EXPECT_EQ(run_until_sick(true), seconds(60)) << delay;
  }
}

TEST_F(NodeHealthTest, IfNobodyAnswersTheFaultIsHere) {
  for (std::size_t node = 0; node < 4; ++node) peer(node).answers = false;
  EXPECT_EQ(run_until_sick(true), seconds(60));
  EXPECT_TRUE(health().hears_nobody(now()));
}

TEST_F(NodeHealthTest, DistanceIsNoSickness) {
  move_away(0);
  EXPECT_EQ(run_until_sick(true), seconds(60));
  peer(0).answers = false;
  EXPECT_LE(run_until_sick(true), seconds(2));
}

TEST_F(NodeHealthTest, LoadIsNoSickness) {
  peer(0) = {.round_trip = milliseconds(200), .request_count = 500};
  EXPECT_EQ(run_until_sick(true), seconds(60));
}

TEST_F(NodeHealthTest, RepliesToOldRequestsExcuseALateProbeOnlyBriefly) {
  peer(0).round_trip = seconds(10);
  for (int reply = 0; reply < 40; ++reply) {
    run_until_sick(true, milliseconds(100));
    health().note_reply(now(), id(0));
    EXPECT_TRUE(reply > 30 || health().sick().empty());
  }
  EXPECT_TRUE(health().is_stalled(id(0)));
}

TEST_F(NodeHealthTest, TheOnlyNodeOfADatacenterIsSlowWhenNoDistanceExplainsItsAnswers) {
  move_away(0);
  // Each rise is too small to pass for silence.
  for (const int round_trip : {300, 900, 1900}) {
    peer(0).round_trip = milliseconds(round_trip);
    EXPECT_EQ(run_until_sick(true), seconds(60)) << round_trip;
  }
  peer(0).round_trip = milliseconds(2100);
  EXPECT_LE(run_until_sick(true), seconds(10));
  EXPECT_EQ(run_until_sick(false), seconds(60));
  peer(0).round_trip = milliseconds(300);
  EXPECT_LE(run_until_sick(false), seconds(10));
}

TEST_F(NodeHealthTest, ALargeTransferIsNoSickness) {
  peer(0).answers = false;
  for (int notice = 0; notice < 100; ++notice) {
    note_transfer(id(0));
    run_until_sick(true, TransferNotice::kInterval);
    ASSERT_FALSE(health().is_sick(id(0)));
  }
  EXPECT_LE(run_until_sick(true), milliseconds(500));
}

TEST_F(NodeHealthTest, ALinkThatDropsLargePacketsRegainsNoTrustByReconnecting) {
  peer(0).answers = false;
  run_until_sick(true);
  peer(0) = {.drops_large_packets = true};
  for (int connection = 0; connection < 6; ++connection) {
    health().note_connected(id(0));
    EXPECT_EQ(run_until_sick(false, seconds(10)), seconds(10));
  }
  peer(0).drops_large_packets = false;
  EXPECT_LE(run_until_sick(false), seconds(3));
}

TEST_F(NodeHealthTest, EachRelapseLengthensTheProbationUpToALimit) {
  for (const int expected : {1, 2, 4, 8, 16, 16}) {
    peer(0).answers = false;
    run_until_sick(true);
    peer(0).answers = true;
    EXPECT_EQ(run_until_sick(false).milliseconds() / 1000, expected);
  }
}

TEST_F(NodeHealthTest, ASlowNodeRecoversOnceTheOthersAreAsSlow) {
  peer(0).round_trip = milliseconds(30);
  run_until_sick(true);
  stop_requests();
  EXPECT_EQ(run_until_sick(false), seconds(60));
  for (std::size_t node = 1; node < 4; ++node) peer(node).round_trip = milliseconds(20);
  EXPECT_LE(run_until_sick(false), seconds(5));
}

TEST_F(NodeHealthTest, ALongProbationEndsDespiteOccasionalSlowAnswers) {
  for (int relapse = 0; relapse < 5; ++relapse) {
    run_until_sick(false);
    peer(0).answers = false;
    run_until_sick(true);
    peer(0).answers = true;
  }
  const auto recovers_with_a_slow_answer_after = [this](Duration prompt_time) {
    for (int round = 0; round < 100; ++round) {
      peer(0).round_trip = milliseconds(30);
      run_until_sick(false, milliseconds(250));
      peer(0).round_trip = milliseconds(1);
      run_until_sick(false, prompt_time);
    }
    return health().sick().empty();
  };
  EXPECT_FALSE(recovers_with_a_slow_answer_after(milliseconds(500)));
  EXPECT_TRUE(recovers_with_a_slow_answer_after(seconds(3)));
}

}  // namespace
}  // namespace dynakv
