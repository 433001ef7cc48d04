// Many gets at once: answered together where all is as usual, and alone where it is not. What a get
// returns must never depend on that.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "tests/cpp/support/core_cluster.h"

#include "dynakv/protocol/messages/client/multi_get_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv::testing {
namespace {

class ManyGets : public ::testing::Test {
 protected:
  void start(BucketProperties properties = {}, int node_count = 3) {
    ProtocolOptions protocol;
    protocol.anti_entropy.is_on = false;
    cluster_.emplace(node_count, properties, BucketMap{}, protocol);
    for (int i = 0; i < 30; ++i) {
      keys.push_back("k" + std::to_string(i));
      cluster().put(0, keys.back(), "v" + std::to_string(i));
    }
    cluster().filter = [this](const NodeId& from, const NodeId& to, const Message& message) {
      ++sent[row_of(message.body).name];
      return !drops || !drops(from, to, message);
    };
  }
  CoreCluster& cluster() { return *cluster_; }

  /// Each get must bring the value of its key.
  void read_all(OperationOptions options = {}) {
    const auto operations = cluster().begin_gets(1, keys, options);
    for (std::size_t i = 0; i < keys.size(); ++i) {
      EXPECT_EQ(CoreCluster::values_of(cluster().finish(operations[i])),
                std::multiset<Bytes>{"v" + std::to_string(i)})
          << keys[i];
    }
  }
  int first_owner_of(const Bytes& key) {
    return cluster().index_of(cluster().core(0).owners_of({"default", key}).front());
  }

  std::optional<CoreCluster> cluster_;
  std::vector<Bytes> keys;
  std::map<std::string_view, int> sent;
  std::function<bool(const NodeId& from, const NodeId& to, const Message&)> drops;
};

TEST_F(ManyGets, OwnersThatAgreeAreAskedOnceForAllKeys) {
  start();
  read_all();
  EXPECT_EQ(sent["MultiGet"], 3) << "one for each coordinator";
  EXPECT_EQ(sent["ReplicaMultiGet"], 6) << "each asks both others";
  EXPECT_EQ(sent["ReplicaGet"] + sent["GetRequest"] + sent["GetReply"], 0);
  EXPECT_EQ(
      cluster().counter(0, "gets") + cluster().counter(1, "gets") + cluster().counter(2, "gets"),
      keys.size());
}

// After a start, or where there are more objects than the table of recent ones has room for.
TEST_F(ManyGets, WhatTheStoreHasInItsMemoryIsReadTogetherToo) {
  start();
  for (int i = 0; i < 3; ++i) {
    cluster().crash(i);
    cluster().start(i);
    cluster().connect(i);
    cluster().run();
  }
  sent.clear();
  read_all();
  EXPECT_EQ(sent["ReplicaMultiGet"], 6);
  EXPECT_EQ(sent["ReplicaGet"], 0);
}

TEST_F(ManyGets, WhoIsBehindIsRepairedAndTheReadSeesTheNewestValue) {
  start({.w = QuorumSize::count(1)});
  const int behind = first_owner_of("k7");
  drops = [&](const NodeId&, const NodeId& to, const Message& message) {
    return holds_alternative<ReplicaPut>(message.body) && to == cluster().id(behind);
  };
  // Another owner coordinates the write, because this one cannot be reached.
  WriteOperation write = CoreCluster::put_of("k7", "v7");
  write.precondition = Precondition::overwrite;
  Outbox out;
  cluster().client(2).handle_peer_down(cluster().now, cluster().id(behind), out);
  cluster().write(2, write);
  drops = {};
  read_all();
  cluster().run();
  EXPECT_GE(sent["ReplicaGet"], 1) << "the key that differs is read alone";
  sent.clear();
  read_all();
  EXPECT_EQ(sent["ReplicaGet"], 0) << "all owners agree again";
}

TEST_F(ManyGets, AnOwnerThatIsDownLeavesEachGetToItsOwnQuorum) {
  start();
  cluster().crash(2);
  read_all();
  EXPECT_EQ(sent["ReplicaMultiGet"], 0);
}

TEST_F(ManyGets, AnOwnerThatIsSilentHoldsUpNobodyWhoseQuorumIsThere) {
  start();
  drops = [&](const NodeId& from, const NodeId&, const Message& message) {
    return holds_alternative<ReplicaMultiGetReply>(message.body) && from == cluster().id(2);
  };
  const Instant begun = cluster().now.steady;
  const auto operations = cluster().begin_gets(1, keys);
  cluster().run();
  std::size_t answered = 0;
  for (const OperationId operation : operations) answered += cluster().replies.count(operation);
  EXPECT_EQ(answered, keys.size());
  EXPECT_EQ(cluster().now.steady, begun);
}

TEST_F(ManyGets, NoneWaitsForTheQuorumOfAnother) {
  start({}, 5);
  const NodeId silent = cluster().id(4);
  drops = [&](const NodeId& from, const NodeId&, const Message&) { return from == silent; };
  const auto operations = cluster().begin_gets(1, keys, {.quorum = QuorumSize::all()});
  cluster().run();
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto owners = cluster().core(0).owners_of({"default", keys[i]});
    const bool needs_it = std::find(owners.begin(), owners.end(), silent) != owners.end();
    EXPECT_EQ(cluster().replies.contains(operations[i]), !needs_it) << keys[i];
  }
}

TEST_F(ManyGets, WithoutRepairOtherOwnersAreAskedAsSoonAsForOneGet) {
  start();
  drops = [&](const NodeId& from, const NodeId&, const Message& message) {
    return holds_alternative<ReplicaMultiGetReply>(message.body) && from == cluster().id(2);
  };
  const auto operations = cluster().begin_gets(1, keys, {.read_repair = ReadRepair::off});
  cluster().run();
  cluster().advance(cluster().protocol.coordinators.hedge_after);
  for (const OperationId operation : operations) {
    EXPECT_TRUE(cluster().replies.contains(operation));
  }
}

TEST_F(ManyGets, WithoutAQuorumTheyAreReadAloneAfterTheHintTimeout) {
  start();
  drops = [&](const NodeId&, const NodeId&, const Message& message) {
    return holds_alternative<ReplicaMultiGetReply>(message.body);
  };
  read_all();
  EXPECT_GT(sent["ReplicaGet"], 0);
}

TEST_F(ManyGets, AReadOfOneWithoutRepairAsksNobody) {
  start();
  read_all({.quorum = QuorumSize::count(1), .read_repair = ReadRepair::off});
  EXPECT_EQ(sent["ReplicaMultiGet"] + sent["ReplicaGet"], 0);
}

TEST_F(ManyGets, AbsentKeysAndThoseWithALifetimeAreReadAlone) {
  start();
  WriteOperation brief = CoreCluster::put_of("k3", "v3");
  brief.precondition = Precondition::overwrite;
  brief.ttl = seconds(10);
  cluster().write(0, brief);
  sent.clear();
  read_all();
  EXPECT_EQ(sent["ReplicaGet"], 2) << "both other owners of one key";
  cluster().advance(seconds(11));
  const auto operations = cluster().begin_gets(1, {"k3", "never written", "k4"});
  EXPECT_TRUE(CoreCluster::values_of(cluster().finish(operations[0])).empty());
  EXPECT_TRUE(CoreCluster::values_of(cluster().finish(operations[1])).empty());
  EXPECT_EQ(CoreCluster::values_of(cluster().finish(operations[2])), std::multiset<Bytes>{"v4"});
}

// The digests of the other owners say nothing of a value that came later.
TEST_F(ManyGets, AWriteInBetweenIsNotAnsweredWithAnOldQuorum) {
  start();
  std::vector<CoreCluster::Envelope> held;
  drops = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (!holds_alternative<ReplicaMultiGetReply>(message.body)) return false;
    held.push_back({from, to, message});
    return true;
  };
  const auto operations = cluster().begin_gets(1, {"k5", "k5"});
  cluster().run();
  ASSERT_EQ(held.size(), 2u);
  WriteOperation write = CoreCluster::put_of("k5", "new");
  write.precondition = Precondition::overwrite;
  cluster().write(0, write);
  drops = {};
  for (auto& envelope : held) cluster().queue.push_back(std::move(envelope));
  for (const OperationId operation : operations) {
    EXPECT_EQ(CoreCluster::values_of(cluster().finish(operation)), std::multiset<Bytes>{"new"});
  }
}

TEST_F(ManyGets, AMessageThatComesTwiceIsAnsweredOnce) {
  start();
  std::optional<CoreCluster::Envelope> copy;
  drops = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (holds_alternative<MultiGet>(message.body)) copy = {from, to, message};
    return false;
  };
  read_all();
  ASSERT_TRUE(copy.has_value());
  sent.clear();
  cluster().queue.push_back(*copy);
  cluster().run();
  EXPECT_EQ(sent["MultiGetReply"] + sent["GetReply"] + sent["ErrorReply"], 0);
}

TEST_F(ManyGets, ANodeThatStopsRefusesEachOfThem) {
  start();
  cluster().client_options.attempts_max = 1;
  for (int i = 0; i < 3; ++i) cluster().core(i).begin_stop();
  const auto operations = cluster().begin_gets(1, keys);
  for (const OperationId operation : operations) {
    EXPECT_EQ(CoreCluster::error_of(cluster().finish(operation)), ErrorCode::not_ready);
  }
}

TEST(GatherGets, OnlyThoseOnTheSameTermsAndToOneNodeTravelTogether) {
  const NodeId first{1, 1};
  const NodeId second{2, 2};
  Outbox out;
  std::uint64_t count = 0;
  const auto send = [&](const NodeId& to, GetRequest get) {
    out.send(to, static_cast<RequestId>(++count), std::move(get));
  };
  for (int i = 0; i < 2; ++i) {
    send(first, {.head = {.bucket = "a", .key = "same"}});
    send(second, {.head = {.bucket = "a", .key = "another node"}});
    send(first, {.head = {.bucket = "b", .key = "another bucket"}});
    send(first, {.head = {.bucket = "a", .key = "with a record", .explain = true}});
  }
  send(first, {.head = {.bucket = "a", .key = "another R"}, .r = QuorumSize::all()});
  std::vector<Effect> effects = out.take();
  gather_gets(effects);
  std::map<std::size_t, int> sizes;
  for (const Effect& effect : effects) {
    const Body& body = std::get<Send>(effect).message.body;
    const auto* many = get_if<MultiGet>(&body);
    ++sizes[many != nullptr ? many->gets.size() : 1];
    if (many == nullptr) continue;
    EXPECT_TRUE(many->terms.head.key.empty());
    EXPECT_EQ(to_number(many->gets[1].id), to_number(many->gets[0].id) + 4);
  }
  EXPECT_EQ(sizes, (std::map<std::size_t, int>{{1, 3}, {2, 3}}));
}

}  // namespace
}  // namespace dynakv::testing
