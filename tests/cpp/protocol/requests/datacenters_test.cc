// Requests that count owners by datacenters: near ones answer alone, and all get the write at last.
#include <algorithm>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

using Values = std::multiset<Bytes>;

OperationOptions waits_for(QuorumSize size) {
  return {.quorum = size, .timeout = milliseconds(400)};
}
const OperationOptions kLocal = waits_for(QuorumSize::local_majority());
const OperationOptions kEach = waits_for(QuorumSize::each_majority());

/// Three copies in each of two datacenters: n0, n2 and n4 are in dc1, the others in dc2. Clients
/// are in dc1.
class Datacenters : public ::testing::Test {
 protected:
  Datacenters() : Datacenters(QuorumMode::strict) {}
  explicit Datacenters(QuorumMode mode)
      : cluster_(
            std::vector<std::string>{"dc1/r1", "dc2/r1", "dc1/r2", "dc2/r2", "dc1/r3", "dc2/r3"},
            properties(mode), {}, without_anti_entropy()) {
    cluster_.client_options.prefer = "dc1";
    cluster_.client_options.attempts_max = 1;
  }

  static BucketProperties properties(QuorumMode mode) {
    return {.n = 6, .r = QuorumSize::majority(), .w = QuorumSize::majority(), .mode = mode};
  }
  static ProtocolOptions without_anti_entropy() {
    ProtocolOptions options;
    options.anti_entropy.is_on = false;
    return options;
  }
  bool is_near(const NodeId& node) {
    const int i = cluster_.index_of(node);
    return i < 0 || i % 2 == 0;
  }
  /// Nothing passes between the datacenters, and nobody has noticed yet.
  void cut() {
    cluster_.filter = [this](const NodeId& from, const NodeId& to, const Message&) {
      return is_near(from) == is_near(to);
    };
  }
  bool has_copy(int i, const Bytes& key) {
    const auto copy =
        cluster_.node(i).store->get(Space::objects, object_key(KeyRef(kDefaultBucket, key)));
    return copy && copy->has_value();
  }

  CoreCluster cluster_;
};

TEST_F(Datacenters, ALocalQuorumWaitsForNobodyElsewhere) {
  cut();
  const Instant begun = cluster_.now.steady;
  const Reply written = cluster_.put(0, "k", "v", kLocal);
  ASSERT_FALSE(CoreCluster::error_of(written));
  EXPECT_TRUE(get_as<WriteReply>(written.outcome).is_strict);
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(1, "k", kLocal)), Values{"v"});
  EXPECT_EQ(cluster_.now.steady, begun) << "no time has passed";
  EXPECT_TRUE(CoreCluster::error_of(cluster_.put(0, "k", "w", waits_for(QuorumSize::majority()))));
}

TEST_F(Datacenters, ALocalReadSendsNothingElsewhere) {
  cluster_.put(0, "k", "v", kLocal);
  int sent_far = 0;
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message&) {
    sent_far += is_near(from) != is_near(to);
    return true;
  };
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(1, "k", kLocal)), Values{"v"});
  EXPECT_EQ(sent_far, 0);
}

TEST_F(Datacenters, AllOwnersGetWhatOneDatacenterAcknowledged) {
  cluster_.put(0, "k", "v", kLocal);
  for (int i = 0; i < 6; ++i) EXPECT_TRUE(has_copy(i, "k")) << i;
}

TEST_F(Datacenters, AWriteGoesToTheOtherOneOnce) {
  int sent_far = 0;
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    const bool is_copy =
        holds_alternative<ReplicaPut>(message.body) || holds_alternative<RelayedPut>(message.body);
    sent_far += is_copy && is_near(from) != is_near(to);
    return true;
  };
  const Reply written = cluster_.put(0, "k", "v", waits_for(QuorumSize::all()));
  EXPECT_EQ(get_as<WriteReply>(written.outcome).acked.size(), 6U);
  EXPECT_EQ(sent_far, 1);
}

// The relay has the write and tells nobody, or has not even that.
TEST_F(Datacenters, AWriteComesPastARelayThatKeepsItToItself) {
  for (const bool is_lost : {false, true}) {
    cluster_.filter = [&](const NodeId& from, const NodeId&, const Message& message) {
      const bool is_relayed = holds_alternative<RelayedPut>(message.body);
      return !is_relayed || (!is_lost && is_near(from));
    };
    const Reply written =
        cluster_.put(0, "k", "v", {.quorum = QuorumSize::each_majority(), .timeout = seconds(5)});
    EXPECT_FALSE(CoreCluster::error_of(written)) << is_lost;
  }
}

TEST_F(Datacenters, AQuorumInEachNeedsEach) {
  ASSERT_FALSE(CoreCluster::error_of(cluster_.put(0, "k", "v", kEach)));
  cluster_.crash(1);
  ASSERT_FALSE(CoreCluster::error_of(cluster_.put(0, "later", "w", kEach)));
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(0, "later", kEach)), Values{"w"});
  cluster_.crash(3);
  // Four of six are left, but only one in dc2.
  const Reply refused = cluster_.put(0, "k", "x", kEach);
  ASSERT_EQ(CoreCluster::error_of(refused), ErrorCode::quorum_unavailable);
  const auto& error = get_as<ErrorReply>(refused.outcome);
  EXPECT_EQ(error.required, 2);
  EXPECT_EQ(error.alive, 1);
  EXPECT_NE(error.error.message.find("in one of the datacenters"), Bytes::npos);
  EXPECT_EQ(CoreCluster::error_of(cluster_.get(0, "k", kEach)), ErrorCode::quorum_unavailable);
  EXPECT_FALSE(CoreCluster::error_of(cluster_.put(0, "k", "x", waits_for(QuorumSize::majority()))));
}

TEST_F(Datacenters, AReadOfEachSeesWhatAnyOfThemAcknowledged) {
  cut();
  cluster_.put(0, "k", "v", kLocal);
  cluster_.filter = nullptr;
  cluster_.client_options.prefer = "dc2";
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(1, "k", kLocal)), Values{})
      << "the write had no time to get there";
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(2, "k", kEach)), Values{"v"});
}

// The flow's own write is in another datacenter, and its owners there are not asked at first.
TEST_F(Datacenters, I12ALocalReadDoesNotGoBackBehindItsFlow) {
  cut();
  OperationOptions local = kLocal;
  local.flow = FlowId{7};
  cluster_.client_options.attempts_max = 4;
  ASSERT_FALSE(CoreCluster::error_of(cluster_.put(0, "k", "v", local)));
  cluster_.filter = nullptr;
  for (const int near : {0, 2, 4}) cluster_.crash(near);
  const Reply got = cluster_.get(0, "k", local);
  // All owners that could know it are gone: better no answer than an older one.
  EXPECT_TRUE(CoreCluster::error_of(got));
}

TEST_F(Datacenters, TheLossOfOneLeavesTheOtherInService) {
  for (const int far : {1, 3, 5}) cluster_.crash(far);
  ASSERT_FALSE(CoreCluster::error_of(cluster_.put(0, "k", "w", kLocal)));
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(1, "k", kLocal)), Values{"w"});
  // Hints bring it over when the others are back.
  for (const int far : {1, 3, 5}) {
    cluster_.start(far, 3);
    cluster_.connect(far);
  }
  for (int i = 0; i < 100; ++i) cluster_.advance(milliseconds(100));
  cluster_.client_options.prefer = "dc2";
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(2, "k", kLocal)), Values{"w"});
}

// Two of three in dc1 acknowledged the write, one of them forgets it, and the other is away: all
// the rest together do not have it.
TEST_F(Datacenters, I15ARecoveryNeedsEnoughOwnersInEach) {
  const NodeId holder = cluster_.id(2);
  const NodeId forgetful = cluster_.id(0);
  cluster_.client_options.prefer = "n2";
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message&) {
    const auto is_other = [&](const NodeId& node) {
      return cluster_.index_of(node) >= 0 && node != holder && node != forgetful;
    };
    return !is_other(from) && !is_other(to);
  };
  ASSERT_FALSE(CoreCluster::error_of(cluster_.put(0, "k", "v", kLocal)));
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message&) {
    return from != holder && to != holder;
  };
  cluster_.crash(0);
  *cluster_.node(0).store = MemoryStore();
  cluster_.node(0).contact_points = {"n1:1"};
  cluster_.start(0, 7);
  for (int i = 0; i < 60; ++i) cluster_.advance(milliseconds(100));
  for (const int witness : {1, 3, 4, 5}) {
    const Hello hello = cluster_.core(0).hello_for(cluster_.id(witness));
    const Status checked = cluster_.core(witness).check_hello(hello);
    if (checked) continue;
    Outbox out;
    cluster_.core(0).handle_refusal(
        cluster_.now, cluster_.core(witness).refusal_for(hello, checked.error()), out);
    cluster_.end_step(0, out);
  }
  ASSERT_EQ(cluster_.id(0), forgetful);
  cluster_.connect(0);
  for (int i = 0; i < 50; ++i) cluster_.advance(milliseconds(100));
  EXPECT_TRUE(cluster_.core(0).is_recovering());
  cluster_.filter = nullptr;
  for (int i = 0; i < 100; ++i) cluster_.advance(milliseconds(100));
  EXPECT_FALSE(cluster_.core(0).is_recovering());
  EXPECT_TRUE(has_copy(0, "k"));
}

class SloppyDatacenters : public Datacenters {
 protected:
  SloppyDatacenters() : Datacenters(QuorumMode::sloppy) {}
};

TEST_F(SloppyDatacenters, AClientElsewhereIsServedByItsOwnNodes) {
  cluster_.client_options.prefer = "dc2";
  const Reply written = cluster_.put(0, "k", "v", kLocal);
  const auto& reply = get_as<WriteReply>(written.outcome);
  EXPECT_TRUE(std::none_of(reply.acked.begin(), reply.acked.end(),
                           [this](const NodeId& node) { return is_near(node); }));
}

}  // namespace
}  // namespace dynakv::testing
