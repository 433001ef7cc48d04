// A client that has little to do asks the owners itself. What a get returns must not depend on
// that.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "tests/cpp/support/core_cluster.h"

#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv::testing {
namespace {

constexpr int kReader = 1;

class OwnerReads : public ::testing::Test {
 protected:
  void start(BucketProperties properties = {}, Bytes value = "old") {
    ProtocolOptions protocol;
    protocol.anti_entropy.is_on = false;
    cluster_.emplace(3, properties, BucketMap{}, protocol);
    cluster().put(0, "k", value);
    // Until it has seen some, a client takes values for large.
    for (int i = 0; i < 40; ++i) cluster().get(kReader, "k");
    sent.clear();
    cluster().filter = [this](const NodeId& from, const NodeId& to, const Message& message) {
      ++sent[row_of(message.body).name];
      return !drops || !drops(from, to, message);
    };
  }
  CoreCluster& cluster() { return *cluster_; }
  std::multiset<Bytes> read() { return CoreCluster::values_of(cluster().get(kReader, "k")); }

  /// Puts a value that one owner does not get.
  void put_without(int owner, const Bytes& value) {
    drops = [this, owner](const NodeId&, const NodeId& to, const Message& message) {
      return holds_alternative<ReplicaPut>(message.body) && to == cluster().id(owner);
    };
    // Another coordinates, because this one cannot be reached.
    Outbox out;
    cluster().client(0).handle_peer_down(cluster().now, cluster().id(owner), out);
    WriteOperation write = CoreCluster::put_of("k", value);
    write.precondition = Precondition::overwrite;
    cluster().write(0, write);
    drops = {};
    sent.clear();
  }
  bool has(int owner, const Bytes& value) {
    const ClientOptions options = cluster().client_options;
    cluster().client_options.prefer = cluster().node(owner).name;
    const Reply own = cluster().get(
        10 + owner, "k", {.quorum = QuorumSize::count(1), .read_repair = ReadRepair::off});
    cluster().client_options = options;
    return CoreCluster::values_of(own) == std::multiset<Bytes>{value};
  }

  std::optional<CoreCluster> cluster_;
  std::map<std::string_view, int> sent;
  std::function<bool(const NodeId& from, const NodeId& to, const Message&)> drops;
};

TEST_F(OwnerReads, WithoutRepairAskOnlyAQuorumAndTheOthersWhenOneIsSilent) {
  start({.read_repair = ReadRepair::off});
  EXPECT_EQ(read(), std::multiset<Bytes>{"old"});
  EXPECT_EQ(sent["GetRequest"], 2);
  drops = [is_first = true](const NodeId&, const NodeId&, const Message& message) mutable {
    return holds_alternative<GetRequest>(message.body) && std::exchange(is_first, false);
  };
  const Instant begun = cluster().now.steady;
  EXPECT_EQ(read(), std::multiset<Bytes>{"old"});
  EXPECT_EQ(sent["GetRequest"], 2 + 3);
  EXPECT_LE(cluster().now.steady - begun, milliseconds(100));
}

TEST_F(OwnerReads, AnswerAfterOneRoundTrip) {
  start();
  const Reply reply = cluster().get(kReader, "k");
  EXPECT_EQ(CoreCluster::values_of(reply), std::multiset<Bytes>{"old"});
  EXPECT_EQ(sent["GetRequest"], 3);
  EXPECT_EQ(sent["ReplicaGet"], 0) << "nodes ask nobody";
  const auto& got = get_as<GetReply>(reply.outcome);
  EXPECT_EQ(got.answered.size(), 2u);
  EXPECT_TRUE(got.is_strict);
}

TEST_F(OwnerReads, AreLeftToCoordinatorsByABusyClient) {
  start();
  const auto operations = cluster().begin_gets(kReader, std::vector<Bytes>(100, "k"));
  for (const OperationId operation : operations) {
    EXPECT_EQ(CoreCluster::values_of(cluster().finish(operation)), std::multiset<Bytes>{"old"});
  }
  EXPECT_GT(sent["ReplicaMultiGet"], 0);
  // It ends many at once, and is busy all the same.
  sent.clear();
  read();
  EXPECT_EQ(sent["GetRequest"], 1);
  for (int i = 0; i < 1000; ++i) read();
  sent.clear();
  read();
  EXPECT_EQ(sent["GetRequest"], 3);
}

TEST_F(OwnerReads, AreLeftToCoordinatorsWhereValuesAreLarge) {
  start({}, Bytes(20'000, 'v'));
  EXPECT_EQ(read(), std::multiset<Bytes>{Bytes(20'000, 'v')});
  EXPECT_EQ(sent["GetRequest"], 1);
}

TEST_F(OwnerReads, AreLeftToCoordinatorsWhereARepairComesBeforeTheReply) {
  start({.read_repair = ReadRepair::blocking});
  EXPECT_EQ(read(), std::multiset<Bytes>{"old"});
  EXPECT_EQ(sent["GetRequest"], 1);
}

// W + R > N: whichever owner lacks the write, and whichever answers last.
TEST_F(OwnerReads, SeeWhatWasAcknowledgedAndRepairWhoLacksIt) {
  for (int behind = 0; behind < 3; ++behind) {
    for (int last = 0; last < 3; ++last) {
      SCOPED_TRACE("without " + std::to_string(behind) + ", late " + std::to_string(last));
      start();
      put_without(behind, "new");
      ASSERT_TRUE(has(behind, "old"));
      std::vector<CoreCluster::Envelope> late;
      drops = [&](const NodeId& from, const NodeId& to, const Message& message) {
        if (from != cluster().id(last) || !holds_alternative<GetReply>(message.body)) {
          return false;
        }
        late.push_back({from, to, message});
        return true;
      };
      const OperationId operation = cluster().begin_get(kReader, "k");
      cluster().run();
      drops = {};
      for (auto& envelope : late) cluster().queue.push_back(std::move(envelope));
      EXPECT_EQ(CoreCluster::values_of(cluster().finish(operation)), std::multiset<Bytes>{"new"});
      cluster().run();
      EXPECT_TRUE(has(behind, "new")) << "the read repaired it";
    }
  }
}

TEST_F(OwnerReads, RepairNobodyWhereThatIsOff) {
  start({.read_repair = ReadRepair::off});
  const auto owners = cluster().core(0).owners_of({"default", "k"});
  const int last = cluster().index_of(owners.back());
  put_without(last, "new");
  EXPECT_EQ(read(), std::multiset<Bytes>{"new"});
  cluster().run();
  EXPECT_EQ(sent["GetRequest"], 2);
  EXPECT_TRUE(has(last, "old"));
}

TEST_F(OwnerReads, NeedNoOwnerThatIsLostOnTheWay) {
  start();
  const OperationId operation = cluster().begin_get(kReader, "k");
  cluster().crash(2);
  cluster().run();
  EXPECT_TRUE(cluster().replies.contains(operation));
  EXPECT_EQ(CoreCluster::values_of(cluster().finish(operation)), std::multiset<Bytes>{"old"});
}

TEST_F(OwnerReads, GoOnElsewhereWhenOwnersAreSilent) {
  start();
  int silent = 2;
  drops = [&](const NodeId&, const NodeId&, const Message& message) {
    return holds_alternative<GetReply>(message.body) && silent-- > 0;
  };
  const OperationId operation = cluster().begin_get(kReader, "k");
  cluster().run();
  EXPECT_FALSE(cluster().replies.contains(operation));
  EXPECT_EQ(CoreCluster::values_of(cluster().finish(operation)), std::multiset<Bytes>{"old"});
  EXPECT_EQ(sent["GetRequest"], 4);
}

// The first answers of two owners become others; what follows is as it comes.
TEST_F(OwnerReads, GoOnElsewhereAtOnceWhenTooFewOwnersCount) {
  ErrorReply refusal;
  refusal.error = {ErrorCode::overloaded, "planted"};
  for (const bool is_refused : {true, false}) {
    SCOPED_TRACE(is_refused ? "they refuse" : "they have asked the third, which counts once");
    start();
    std::vector<CoreCluster::Envelope> changed;
    drops = [&](const NodeId& from, const NodeId& to, const Message& message) {
      const auto* got = get_if<GetReply>(&message.body);
      if (got == nullptr || from == cluster().id(2) || changed.size() == 2) return false;
      GetReply elsewhere = *got;
      elsewhere.answered = {cluster().id(2)};
      changed.push_back({from, to, {message.id, is_refused ? Body(refusal) : Body(elsewhere)}});
      return true;
    };
    const Instant begun = cluster().now.steady;
    const OperationId operation = cluster().begin_get(kReader, "k");
    cluster().run();
    EXPECT_FALSE(cluster().replies.contains(operation));
    ASSERT_EQ(changed.size(), 2u);
    for (const auto& envelope : changed) {
      Outbox out;
      cluster().client(kReader).handle_message(cluster().now, envelope.from,
                                               Message(envelope.message), out);
      cluster().take_effects(envelope.to, out);
    }
    cluster().run();
    EXPECT_TRUE(cluster().replies.contains(operation));
    EXPECT_EQ(cluster().now.steady, begun);
    EXPECT_EQ(sent["GetRequest"], 4) << "a coordinator was asked";
    EXPECT_EQ(CoreCluster::values_of(cluster().finish(operation)), std::multiset<Bytes>{"old"});
  }
}

TEST_F(OwnerReads, SayAtTheDeadlineWhoWasAsked) {
  start();
  drops = [](const NodeId&, const NodeId&, const Message& message) {
    return holds_alternative<GetReply>(message.body);
  };
  const Reply reply = cluster().get(kReader, "k", {.timeout = milliseconds(200)});
  ASSERT_EQ(CoreCluster::error_of(reply), ErrorCode::timeout);
  EXPECT_EQ(get_as<ErrorReply>(reply.outcome).node_errors.size(), 3u);
}

TEST_F(OwnerReads, ThatWereCancelledAreForgotten) {
  start();
  const OperationId operation = cluster().begin_get(kReader, "k");
  EXPECT_FALSE(cluster().client(kReader).cancel(operation));
  cluster().run();
  EXPECT_FALSE(cluster().replies.contains(operation));
  EXPECT_EQ(read(), std::multiset<Bytes>{"old"});
}

// Two owners agree, and both lack what the session has written.
TEST_F(OwnerReads, I12NeverGoBackBehindTheirSession) {
  start({.w = QuorumSize::count(1)});
  const OperationOptions session{.flow = FlowId{7}};
  cluster().get(kReader, "k", session);
  sent.clear();
  const NodeId writer = cluster().core(0).owners_of({"default", "k"}).front();
  bool is_late = true;
  drops = [&](const NodeId& from, const NodeId&, const Message& message) {
    const bool is_answer = from == writer && holds_alternative<GetReply>(message.body);
    return holds_alternative<ReplicaPut>(message.body) ||
           (is_answer && std::exchange(is_late, false));
  };
  cluster().put(kReader, "k", "new", session);
  EXPECT_EQ(CoreCluster::values_of(cluster().get(kReader, "k", session)),
            std::multiset<Bytes>{"new"});
  EXPECT_FALSE(is_late);
  EXPECT_EQ(sent["GetRequest"], 4) << "the owners, and then a coordinator";
}

}  // namespace
}  // namespace dynakv::testing
