// A coordinator's write leaves before its sync; its reply does not (docs/internals/requests.md).
#include <gtest/gtest.h>

#include <optional>
#include <vector>

#include "dynakv/protocol/core/step_runner.h"
#include "dynakv/protocol/identity/progress_notifier.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "tests/cpp/support/clock_answers.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/layout_changes.h"

namespace dynakv {
namespace {

/// Node 0 of a cluster of three, driven step by step. The test plays its peers.
class EarlyWrites : public ::testing::Test {
 protected:
  void start(const StartEvidence& evidence = {"boot-1", "place-1"}) {
    NodeCoreOptions options;
    options.name = "n0";
    options.protocol = protocol;
    runner.emplace(options, store, Random(++start_count));
    ASSERT_TRUE(runner->start(cluster.now, evidence));
    for (const int peer : {1, 2}) {
      Hello hello = cluster.core(peer).hello_for(cluster.id(0));
      if (witnessed) hello.progress_seen.push_back(*witnessed);
      runner->handle_peer_up(cluster.now, hello);
    }
    sync();
    for (const Message& question : released<GossipDigest>()) {
      for (const int peer : {1, 2}) {
        runner->handle_message(cluster.now, cluster.id(peer),
                               testing::clock_answer(runner->core(), cluster.now, question.id));
      }
    }
    sync();
    (void)released<ReplicaPut>();
  }

  void put() {
    WriteRequest request;
    request.head = {"default", "k", runner->core().layout()->version, seconds(5), false};
    request.value = "v";
    runner->handle_message(cluster.now, {7, 7}, {static_cast<RequestId>(++put_count), request});
    ASSERT_TRUE(runner->end_step(cluster.now));
  }
  void sync() {
    ASSERT_TRUE(runner->end_step(cluster.now));
    if (runner->begin_sync()) {
      ASSERT_TRUE(runner->end_sync(cluster.now, {}));
    }
  }

  /// Takes all released effects, and returns the messages of one type.
  template <typename M>
  std::vector<Message> released() {
    std::vector<Message> found;
    while (const auto step = runner->take_released()) {
      for (const Effect& effect : step->effects) {
        const auto* send = std::get_if<Send>(&effect);
        if (send != nullptr && holds_alternative<M>(send->message.body)) {
          found.push_back(send->message);
        }
      }
    }
    return found;
  }
  ReplicaPut early_put() {
    put();
    return get_as<ReplicaPut>(released<ReplicaPut>().at(0).body);
  }
  std::uint64_t counter(const std::string& name) { return runner->core().counters().at(name); }

  testing::CoreCluster cluster{3};
  MemoryStore store = *cluster.node(0).store;
  ProtocolOptions protocol;
  std::optional<Progress> witnessed;
  std::optional<StepRunner> runner;
  std::uint64_t start_count = 0;
  std::uint64_t put_count = 0;
};

TEST_F(EarlyWrites, I9TheReplyWaitsForTheCoordinatorsSyncEvenAfterAllAcknowledgements) {
  start();
  put();
  const std::vector<Message> sent = released<ReplicaPut>();
  ASSERT_EQ(sent.size(), 1u);
  for (const int peer : {1, 2}) {
    runner->handle_message(cluster.now, cluster.id(peer), {sent[0].id, ReplicaPutReply{}});
  }
  ASSERT_TRUE(runner->end_step(cluster.now));
  EXPECT_TRUE(released<WriteReply>().empty());
  sync();
  EXPECT_EQ(released<WriteReply>().size(), 1u);
}

TEST_F(EarlyWrites, TheReplyDoesNotWaitForTheSyncOfALaterWrite) {
  start();
  put();
  const RequestId first = released<ReplicaPut>().at(0).id;
  sync();
  put();
  const RequestId second = released<ReplicaPut>().at(0).id;
  for (const RequestId id : {first, second}) {
    runner->handle_message(cluster.now, cluster.id(1), {id, ReplicaPutReply{}});
  }
  ASSERT_TRUE(runner->end_step(cluster.now));
  const std::vector<Message> replies = released<WriteReply>();
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_EQ(replies[0].id, RequestId{1});
  sync();
  EXPECT_EQ(released<WriteReply>().at(0).id, RequestId{2});
}

TEST_F(EarlyWrites, WaitForTheSyncOfANewLayout) {
  start();
  const Layout next = testing::with_own_properties(cluster.layout, "other");
  // A request under the next layout makes the node ask its sender for that layout.
  const Envelope envelope{BytesView("default"), BytesView("k"), {next.version}};
  runner->handle_message(cluster.now, cluster.id(1), {RequestId{1}, ReplicaGet{envelope}});
  sync();
  const RequestId question = released<LayoutRequest>().at(0).id;
  LayoutReply told;
  told.layout = encode_layout(next);
  runner->handle_message(cluster.now, cluster.id(1), {question, told});
  ASSERT_EQ(runner->core().layout()->version, next.version);
  put();
  EXPECT_TRUE(released<ReplicaPut>().empty());
  sync();
  EXPECT_EQ(released<ReplicaPut>().size(), 1u);
}

TEST_F(EarlyWrites, I4ALostWriteLeadsToNewActorsButNoRecovery) {
  // With the same boot ID, the write was lost by a failed sync.
  for (const char* boot : {"boot-1", "boot-2"}) {
    start();
    const MemoryStore synced = store;
    const ReplicaPut lost = early_put();
    witnessed = lost.progress;
    store = synced;
    start({boot, "place-1"});
    EXPECT_NE(early_put().actor, lost.actor);
    EXPECT_EQ(counter("rollbacks_found"), 0u);
    EXPECT_FALSE(runner->core().is_recovering());
  }
}

TEST_F(EarlyWrites, ACleanStopKeepsTheActors) {
  start();
  const ActorId actor = early_put().actor;
  ASSERT_TRUE(runner->stop(cluster.now));
  EXPECT_EQ(released<ProgressNotice>().size(), 1u);
  start();
  EXPECT_EQ(early_put().actor, actor);
}

TEST(ProgressNotices, I15ARollbackToJustBeforeTheLastWriteIsDetected) {
  testing::CoreCluster cluster(3);
  int notice_count = 0;
  cluster.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    notice_count += holds_alternative<ProgressNotice>(message.body) ? 1 : 0;
    return !holds_alternative<ReplicaPut>(message.body);
  };
  cluster.client_options.prefer = "n0";
  const MemoryStore before = *cluster.node(0).store;
  for (int i = 0; i < 10; ++i) {
    cluster.put(0, "k", "v", {.quorum = QuorumSize::count(1)});
    cluster.advance(milliseconds(20));
  }
  EXPECT_EQ(notice_count, 0) << "while writes go on, they report the progress";
  for (int i = 0; i < 5; ++i) cluster.advance(ProgressNotifier::kQuietPeriod);
  EXPECT_EQ(notice_count, 2);

  cluster.crash(0);
  *cluster.node(0).store = before;
  cluster.start(0, 1);
  cluster.connect(0);
  EXPECT_EQ(cluster.counter(0, "rollbacks_found"), 1u);
}

}  // namespace
}  // namespace dynakv
