// How the members of a layout choose the next one, and what becomes of requests meanwhile.
#include "dynakv/protocol/membership/layout_election.h"

#include "dynakv/domain/layout/layout_steps.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "tests/cpp/support/layout_changes.h"

namespace dynakv::testing {
namespace {

class LayoutElectionTest : public ::testing::Test {
 protected:
  LayoutElectionTest() : cluster_(5) { cluster_.run(); }

  Layout wish(const Bytes& bucket) {
    return with_own_properties(*cluster_.client(0).layout(), bucket);
  }
  /// The layout under which the cluster goes on.
  Layout change(int client, const Layout& next) {
    return layout_in(cluster_.finish(begin_change(cluster_, client, next)));
  }
  static Layout layout_in(const Reply& reply) {
    const auto* layout = get_if<LayoutReply>(&reply.outcome);
    if (layout == nullptr) {
      ADD_FAILURE() << get_as<ErrorReply>(reply.outcome).error.message;
      return {};
    }
    return decode_layout(layout->layout).value();
  }

  /// The proposer never hears that the others agreed.
  void keep_votes_from(const NodeId& proposer) {
    cluster_.filter = [proposer](const NodeId&, const NodeId& to, const Message& message) {
      const auto* vote = get_if<LayoutVote>(&message.body);
      return vote == nullptr || to != proposer || vote->agreed == Ballot{};
    };
  }
  /// All agree to this layout, and the first node, which proposed it, dies before it hears that.
  Layout agree_without_proposer() {
    const Layout next = wish("first");
    keep_votes_from(cluster_.id(0));
    begin_change(cluster_, 0, next);
    cluster_.run();
    cluster_.crash(0);
    return next;
  }
  void expect_all_have(const Layout& layout) {
    for (int i = 0; i < 5; ++i) {
      if (!cluster_.node(i).core) continue;
      EXPECT_EQ(digest_of(*cluster_.core(i).layout()), digest_of(layout));
    }
  }
  CoreCluster cluster_;
};

TEST_F(LayoutElectionTest, AMajorityChoosesAndEverybodyHearsOfIt) {
  const Layout next = wish("orders");
  EXPECT_EQ(digest_of(change(0, next)), digest_of(next));
  expect_all_have(next);
  EXPECT_EQ(cluster_.client(0).layout()->properties_of("orders").read_repair, ReadRepair::off);
  EXPECT_FALSE(CoreCluster::error_of(cluster_.put(3, "k", "v")));
}

TEST_F(LayoutElectionTest, TheClientIsToldOnlyWhenAMajorityHasTheLayout) {
  const Layout next = wish("orders");
  int holder_count = 0;
  cluster_.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    if (cluster_.index_of(to) >= 0 || !holds_alternative<LayoutReply>(message.body)) return true;
    for (int i = 0; i < 5; ++i) {
      holder_count += cluster_.core(i).layout()->version == next.version ? 1 : 0;
    }
    return true;
  };
  const Instant begun = cluster_.now.steady;
  EXPECT_EQ(digest_of(change(0, next)), digest_of(next));
  EXPECT_GE(holder_count, 3);
  EXPECT_EQ(cluster_.now.steady, begun);
}

TEST_F(LayoutElectionTest, I19AtRestNothingIsSentAndNoTimerSet) {
  change(0, wish("orders"));
  cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
    EXPECT_FALSE(holds_alternative<LayoutProposal>(message.body));
    return true;
  };
  for (int i = 0; i < 60; ++i) cluster_.advance(seconds(1));
  for (const auto& node : cluster_.nodes) {
    EXPECT_FALSE(node->timers.contains({TimerKind::layout_election, 0}));
  }
}

TEST_F(LayoutElectionTest, OfTwoWishesOneIsChosenAndTheOtherSideIsToldWhich) {
  const Layout one = wish("one");
  const Layout other = wish("other");
  const OperationId first = begin_change(cluster_, 0, one);
  const OperationId second = begin_change(cluster_, 3, other);
  const Layout chosen = layout_in(cluster_.finish(first));
  EXPECT_EQ(digest_of(layout_in(cluster_.finish(second))), digest_of(chosen));
  EXPECT_TRUE(digest_of(chosen) == digest_of(one) || digest_of(chosen) == digest_of(other));
  expect_all_have(chosen);
}

TEST_F(LayoutElectionTest, WithoutAMajorityNothingChangesAndTheClientIsTold) {
  for (const int down : {2, 3, 4}) cluster_.crash(down);
  const Reply reply = cluster_.finish(begin_change(cluster_, 0, wish("orders")));
  const auto& error = get_as<ErrorReply>(reply.outcome);
  EXPECT_EQ(error.error.code, ErrorCode::quorum_timeout);
  EXPECT_TRUE(error.in_doubt);
  EXPECT_EQ(error.required, 3);
  EXPECT_EQ(error.received, 2);
  expect_all_have(cluster_.layout);
}

TEST_F(LayoutElectionTest, WhatAMajorityAgreedToIsChosenThoughItsProposerDied) {
  const Layout first = agree_without_proposer();
  EXPECT_EQ(digest_of(change(3, wish("second"))), digest_of(first));
}

// A thousand members would send it a thousand times, and a layout may have 150 KB.
TEST_F(LayoutElectionTest, VotesDoNotCarryALayoutThatTheProposerHas) {
  const Layout first = agree_without_proposer();
  int votes = 0;
  std::size_t bytes = 0;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    const auto* vote = get_if<LayoutVote>(&message.body);
    votes += vote != nullptr ? 1 : 0;
    bytes += vote != nullptr ? vote->layout.size() : 0;
    return true;
  };
  EXPECT_EQ(digest_of(change(3, wish("second"))), digest_of(first));
  EXPECT_GE(votes, 4);
  EXPECT_EQ(bytes, 0u);
}

// Nobody wishes anything else, and the proposer never comes back, or never lives to hear the votes.
TEST_F(LayoutElectionTest, WhatAMajorityAgreedToComesByItself) {
  for (const bool comes_back : {true, false}) {
    const Layout next = wish(comes_back ? "first" : "second");
    keep_votes_from(cluster_.id(0));
    begin_change(cluster_, 0, next);
    cluster_.run();
    if (!comes_back) cluster_.crash(0);
    for (int i = 0; i < 100; ++i) {
      cluster_.advance(seconds(1));
      if (comes_back && i % 5 == 0) begin_change(cluster_, 0, next);
    }
    expect_all_have(next);
    cluster_.filter = nullptr;
  }
}

TEST_F(LayoutElectionTest, AChangeThatNodesCannotFollowIsRefusedWithAReason) {
  Layout smaller = wish("orders");
  smaller.members.pop_back();
  const Reply reply = cluster_.finish(begin_change(cluster_, 0, smaller));
  EXPECT_EQ(CoreCluster::error_of(reply), ErrorCode::invalid_argument);
  expect_all_have(cluster_.layout);
}

TEST_F(LayoutElectionTest, ANodeThatWasAwayTakesTheNewLayoutBeforeItAnswers) {
  cluster_.crash(4);
  change(0, wish("one"));
  const Layout last = change(0, wish("two"));
  cluster_.start(4);
  cluster_.connect(4);
  cluster_.run();
  for (int i = 0; i < 20; ++i) {
    EXPECT_FALSE(CoreCluster::error_of(
        cluster_.put(0, "k" + std::to_string(i), "v", {.quorum = QuorumSize::all()})));
  }
  expect_all_have(last);
}

TEST_F(LayoutElectionTest, ANodeThatIsCutOffAndBehindCostsClientsAlmostNothing) {
  cluster_.client_options.attempts_max = 2;
  const NodeId cut = cluster_.id(2);
  int asked = 0;
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    asked += to == cut && holds_alternative<WriteRequest>(message.body) ? 1 : 0;
    const bool is_between_nodes = cluster_.index_of(from) >= 0 && cluster_.index_of(to) >= 0;
    return !is_between_nodes || (from != cut && to != cut);
  };
  change(0, wish("orders"));
  ASSERT_EQ(cluster_.core(2).layout()->version, cluster_.layout.version);
  for (int i = 0; i < 100; ++i) {
    EXPECT_FALSE(CoreCluster::error_of(cluster_.put(0, "k" + std::to_string(i), "v")));
  }
  EXPECT_LE(asked, 10) << "of 100, some 20 would go there first";
}

TEST_F(LayoutElectionTest, AClientThatMayNotTryAgainDoesNotFailForItsOldLayout) {
  cluster_.client_options.attempts_max = 1;
  cluster_.client_options.retry_percent = cluster_.client_options.retry_burst = 0;
  cluster_.client(1);
  change(0, wish("orders"));
  EXPECT_FALSE(CoreCluster::error_of(cluster_.put(1, "k", "v")));
}

TEST_F(LayoutElectionTest, OpenRequestsBeginAgainUnderTheNewLayout) {
  // No owner answers until the layout changes.
  bool is_held = true;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    return !is_held || (!holds_alternative<ReplicaPutReply>(message.body) &&
                        !holds_alternative<ReplicaGetReply>(message.body));
  };
  const OperationId put = cluster_.begin_write(1, CoreCluster::put_of("a", "v"));
  WriteOperation conditional = CoreCluster::put_of("b", "v");
  conditional.precondition = Precondition::if_absent;
  const OperationId put_if = cluster_.begin_write(1, conditional);
  const OperationId get = cluster_.begin_get(1, "c");
  cluster_.run();
  EXPECT_FALSE(cluster_.replies.contains(put) || cluster_.replies.contains(get));
  is_held = false;
  change(0, wish("orders"));
  for (const OperationId operation : {put, put_if, get}) {
    ASSERT_TRUE(cluster_.replies.contains(operation)) << "no time has passed";
    EXPECT_FALSE(CoreCluster::error_of(cluster_.replies.at(operation)));
  }
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(2, "b")), (std::multiset<Bytes>{"v"}));
}

// Its answer to "is it the one that I agreed to?" may come when it has agreed to another one.
TEST_F(LayoutElectionTest, ANodeTakesNoOtherLayoutForTheOneThatWasChosen) {
  for (const bool agrees_again : {false, true}) {
    const Layout chosen = wish("chosen");
    const Layout other = wish("other");
    const NodeId peer = cluster_.id(1);
    const int node = agrees_again ? 2 : 3;
    Outbox out;
    const auto tell = [&](RequestId id, Body body) {
      cluster_.core(node).handle_message(cluster_.now, peer, {id, std::move(body)}, out);
    };
    const auto agree = [&](const Layout& next, std::uint64_t round) {
      const Layout& base = cluster_.layout;
      tell(RequestId{round},
           LayoutProposal{
               {base.version, 0}, digest_of(base), {false, round, peer}, encode_next(base, next)});
    };
    agree(chosen, 1);
    const GossipHead head{chosen.cluster, chosen.version, digest_of(chosen)};
    tell(RequestId{9}, GossipDigest{head, {}});
    RequestId asked{};
    for (const Effect& effect : out.take()) {
      const auto* send = std::get_if<Send>(&effect);
      if (send != nullptr && holds_alternative<LayoutRequest>(send->message.body)) {
        asked = send->message.id;
      }
    }
    ASSERT_NE(asked, RequestId{});
    if (agrees_again) agree(other, 2);
    tell(asked, LayoutReply{{}, true});
    EXPECT_EQ(cluster_.core(node).layout()->version,
              agrees_again ? cluster_.layout.version : chosen.version);
  }
}

// Else two layouts could be chosen under one ballot, and nobody could tell which was first.
TEST_F(LayoutElectionTest, AProposerThatWentBackToABackupRepeatsNoBallot) {
  std::set<Ballot> ballots;
  const NodeId proposer = cluster_.id(0);
  cluster_.filter = [&](const NodeId& from, const NodeId&, const Message& message) {
    const auto* proposal = get_if<LayoutProposal>(&message.body);
    if (proposal != nullptr && from == proposer) ballots.insert(proposal->ballot);
    return proposal == nullptr;
  };
  const MemoryStore backup = *cluster_.node(0).store;
  begin_change(cluster_, 0, wish("one"));
  cluster_.run();
  ASSERT_EQ(ballots.size(), 1u);
  cluster_.crash(0);
  *cluster_.node(0).store = backup;
  cluster_.start(0, 1);
  cluster_.connect(0);
  begin_change(cluster_, 0, wish("other"));
  cluster_.run();
  EXPECT_EQ(ballots.size(), 2u);
}

TEST_F(LayoutElectionTest, WhenTooFewAreSureOfTheirVotesAllMembersChoose) {
  // Nothing that a wiped node proposes for itself gets through.
  cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<LayoutProposal>(message.body);
  };
  for (const int wiped : {2, 3, 4}) wipe(cluster_, wiped, {0, 1});
  cluster_.filter = nullptr;
  const Layout next = wish("orders");
  EXPECT_EQ(digest_of(change(0, next)), digest_of(next));
  expect_all_have(next);
}

TEST_F(LayoutElectionTest, AWipedMemberIsSureOfItsVotesWhenALayoutNamesItsNewLife) {
  wipe(cluster_, 4, {0, 1});
  for (int turn = 0; turn < 20; ++turn) cluster_.advance(seconds(1));
  const Layout& layout = *cluster_.core(0).layout();
  EXPECT_EQ(to_number(layout.version), 2u);
  EXPECT_EQ(layout.find(cluster_.id(4))->life, cluster_.core(4).incarnation());
  expect_all_have(layout);
}

}  // namespace
}  // namespace dynakv::testing
