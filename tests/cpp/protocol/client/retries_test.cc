// Which nodes a client asks when some are silent, and how often it asks twice.
#include <gtest/gtest.h>

#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/client/retry_budget.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/health_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

TEST(RetryBudget, AllowsATenthOfAllRequestsAndABurst) {
  RetryBudget budget(10, 3);
  int retries = 0;
  for (; budget.allows(); ++retries) budget.note_retry();
  EXPECT_EQ(retries, 3);
  for (int i = 0; i < 1000; ++i) {
    budget.note_request();
    if (budget.allows()) {
      budget.note_retry();
      ++retries;
    }
  }
  EXPECT_EQ(retries, 103);
}

TEST(Client, AReadThatIsOutForTooLongIsTriedElsewhereAndLaterOnesGoThereAtOnce) {
  CoreCluster cluster(3);
  cluster.put(0, "k", "v");
  const Ring ring = Ring::build(cluster.layout);
  const NodeId silent = ring.preference_list(slot_of(token_of_key("k")), 3).front();
  int asked_silent = 0;
  cluster.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    asked_silent += to == silent && holds_alternative<GetRequest>(message.body) ? 1 : 0;
    return to != silent;
  };
  const Instant begin = cluster.now.steady;
  EXPECT_EQ(CoreCluster::values_of(cluster.get(0, "k")), std::multiset<Bytes>{"v"});
  EXPECT_LT((cluster.now.steady - begin).milliseconds(), 1000);
  EXPECT_EQ(asked_silent, 1);
  EXPECT_EQ(CoreCluster::values_of(cluster.get(0, "k")), std::multiset<Bytes>{"v"});
  EXPECT_EQ(asked_silent, 1) << "the silent node was asked again";
  // Its answer to a small question brings it back.
  cluster.filter = {};
  for (int i = 0; i < 30; ++i) cluster.get(0, "k"), cluster.advance(milliseconds(100));
  cluster.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    asked_silent += to == silent && holds_alternative<GetRequest>(message.body) ? 1 : 0;
    return true;
  };
  cluster.get(0, "k");
  EXPECT_EQ(asked_silent, 2);
}

TEST(Client, AReadThatIsSlowAtEveryHealthyNodeIsAwaitedHoweverManyAttemptsAreAllowed) {
  CoreCluster cluster(3);
  cluster.client_options.attempts_max = 20;
  cluster.put(0, "k", "v");
  std::multimap<Instant, CoreCluster::Envelope> delayed;
  bool is_due = false;
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (!holds_alternative<GetReply>(message.body) || std::exchange(is_due, false)) return true;
    delayed.insert({cluster.now.steady + seconds(1), {from, to, message}});
    return false;
  };
  const OperationId get = cluster.begin_get(0, "k");
  while (!cluster.replies.contains(get)) {
    cluster.advance(milliseconds(50));
    if (delayed.empty() || delayed.begin()->first > cluster.now.steady) continue;
    cluster.queue.push_front(delayed.extract(delayed.begin()).mapped());
    is_due = true;
    cluster.run();
  }
  EXPECT_EQ(CoreCluster::error_of(cluster.finish(get)), std::nullopt);
}

TEST(Client, AStrongReadWaitsForTheSpaceToRewriteItsValue) {
  BucketProperties strong;
  strong.kind = ObjectKind::strong;
  strong.mode = QuorumMode::strict;
  CoreCluster cluster(3, {}, {{"default", strong}});
  ASSERT_EQ(CoreCluster::error_of(cluster.put(0, "k", Bytes(50'000, 'v'))), std::nullopt);
  for (int i = 0; i < 3; ++i) {
    cluster.crash(i);
    cluster.start(i, 7 + i);
    cluster.connect(i);
    cluster.run();
    cluster.node(i).store->set_condition(StoreCondition::disk_full, {0, 0});
  }
  EXPECT_EQ(CoreCluster::error_of(cluster.get(0, "k")), ErrorCode::disk_full);
  const OperationId get = cluster.begin_get(0, "k");
  for (int i = 0; i < 20; ++i) cluster.advance(milliseconds(50));
  for (int i = 0; i < 3; ++i) cluster.node(i).store->set_condition(StoreCondition::healthy);
  EXPECT_EQ(CoreCluster::error_of(cluster.finish(get)), std::nullopt);
}

TEST(Client, I44ADeleteReturnsToTheFirstOwnerThatItsReadHasLeft) {
  CoreCluster cluster(3);
  cluster.put(0, "k", "v");
  const NodeId first =
      Ring::build(cluster.layout).preference_list(slot_of(token_of_key("k")), 3)[0];
  std::vector<NodeId> coordinators;
  cluster.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    if (holds_alternative<WriteRequest>(message.body)) coordinators.push_back(to);
    return to != first || !holds_alternative<GetRequest>(message.body);
  };
  const Instant begin = cluster.now.steady;
  const Reply reply =
      cluster.write(0, {"default", "k", WriteKind::remove, Precondition::overwrite});
  EXPECT_EQ(CoreCluster::error_of(reply), std::nullopt);
  EXPECT_GT((cluster.now.steady - begin).milliseconds(), 500) << "the read was not abandoned";
  EXPECT_EQ(coordinators, std::vector{first});
}

TEST(Client, I42AWriteLeavesACoordinatorThatHasLostItsPeers) {
  CoreCluster cluster(3);
  cluster.put(0, "k", "old");
  const NodeId first =
      Ring::build(cluster.layout).preference_list(slot_of(token_of_key("k")), 3)[0];
  cluster.filter = [&](const NodeId& from, const NodeId&, const Message& message) {
    return from != first || !holds_alternative<ReplicaPut>(message.body);
  };
  const OperationId put = cluster.begin_write(0, CoreCluster::put_of("k", "new"));
  cluster.run();
  const int lonely = cluster.index_of(first);
  for (const int peer : {(lonely + 1) % 3, (lonely + 2) % 3}) {
    Outbox out;
    cluster.core(lonely).handle_peer_down(cluster.now, cluster.id(peer), out);
    cluster.end_step(lonely, out);
  }
  EXPECT_EQ(CoreCluster::error_of(cluster.finish(put)), std::nullopt);
}

// A large write waits until a node has shown that it is alive. The answers of one node make another
// look idler, to which the writes then turn.
TEST(Client, ABurstOfLargeWritesAsksEachNodeOnceWhetherItIsAlive) {
  for (const int count : {1, 5, 16, 30, 60}) {
    CoreCluster cluster(3);
    (void)cluster.begin_gets(0, std::vector<Bytes>(64, "k"));  // a busy client sends bursts
    cluster.run();
    const NodeId client = cluster.client(0).id();
    int probe_count = 0;
    cluster.filter = [&](const NodeId& from, const NodeId&, const Message& message) {
      const auto* status = get_if<StatusRequest>(&message.body);
      const bool is_probe = from == client && status != nullptr && message.id != RequestId{};
      return !is_probe || ++probe_count <= 3 * count;
    };
    std::vector<OperationId> puts;
    puts.reserve(static_cast<std::size_t>(count));
    for (int i = 0; i < count; ++i) {
      puts.push_back(cluster.begin_write(
          0, CoreCluster::put_of("k" + std::to_string(i), Bytes(20'000, 'v'), {})));
    }
    // A node answers all its messages at one moment.
    while (!cluster.queue.empty()) {
      cluster.now.steady = cluster.now.steady + microseconds(100);
      for (std::size_t left = cluster.queue.size(); left > 0; --left) cluster.deliver_next();
    }
    cluster.run();
    EXPECT_LE(probe_count, 3 * count);
    for (const OperationId put : puts) {
      ASSERT_TRUE(cluster.replies.contains(put)) << count;
      EXPECT_TRUE(holds_alternative<WriteReply>(cluster.replies.at(put).outcome)) << count;
    }
  }
}

// I13: "not applied" of the second try is no word about the first.
TEST(Client, ARefusalAfterALostTryIsInDoubt) {
  CoreCluster cluster(3);
  cluster.filter = [](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<ReplicaPut>(message.body);
  };
  OperationOptions options;
  options.quorum = QuorumSize::all();
  const OperationId put = cluster.begin_write(0, CoreCluster::put_of("k", "v", options));
  cluster.run();
  const Ring ring = Ring::build(cluster.layout);
  const NodeId coordinator = ring.preference_list(slot_of(token_of_key("k")), 3).front();
  cluster.crash(cluster.index_of(coordinator));
  const Reply reply = cluster.finish(put);
  const auto& error = get_as<ErrorReply>(reply.outcome);
  EXPECT_EQ(error.error.code, ErrorCode::quorum_timeout);
  EXPECT_TRUE(error.in_doubt);
  EXPECT_EQ(error.error.message.find("nothing was applied"), std::string::npos)
      << error.error.message;
}

}  // namespace
}  // namespace dynakv::testing
