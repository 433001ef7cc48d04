// The parts of a node's loop, each without the loop.
#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/node/disk/disk_driver.h"
#include "dynakv/node/net/message_sender.h"
#include "dynakv/node/server/node_board.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/multi_put_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

TEST(SharedBoard, AWaiterOnAnotherThreadSeesWhatIsPublished) {
  SharedBoard board;
  const auto is_ready = [](const NodeBoard& seen) { return seen.ready; };
  EXPECT_FALSE(board.wait(Duration{}, is_ready));
  std::thread node([&] { board.publish({0, 1}, true, 2); });
  EXPECT_TRUE(board.wait(kTestTimeout, is_ready));
  node.join();
  EXPECT_EQ(board.read().connected_peer_count, 2U);
}

/// A node whose first step is written and not synced.
class DiskDriverTest : public ::testing::Test {
 protected:
  class FallibleStore : public MemoryStore {
   public:
    Status sync() override {
      return fails ? fail(ErrorCode::storage, "the disk is gone") : MemoryStore::sync();
    }
    std::atomic<bool> fails = false;
  };

  DiskDriverTest() {
    EXPECT_TRUE(runner.start(clock.now(), {"boot", "place"}).has_value());
    EXPECT_TRUE(runner.end_step(clock.now()).has_value());
  }

  NodeOptions options{.name = "n0"};
  FallibleStore store;
  TurnClock clock;
  StepRunner runner{{.name = "n0"}, store, Random(1)};
  DiskDriver disk{options, store, runner, clock, [] {}};
};

TEST_F(DiskDriverTest, AStepIsReleasedAfterOneSync) {
  EXPECT_FALSE(runner.take_released());
  EXPECT_TRUE(wait_until([&] { return disk.advance() && runner.take_released(); }));
  EXPECT_TRUE(disk.advance().has_value());
  EXPECT_EQ(disk.sync_count(), 1U);
}

TEST_F(DiskDriverTest, AFailedSyncIsAnErrorAndReleasesNothing) {
  store.fails = true;
  EXPECT_TRUE(wait_until([&] { return !disk.advance(); }));
  EXPECT_FALSE(runner.take_released());
}

/// Links that speak the oldest version of the protocol.
class MessageSenderTest : public ::testing::Test, private LinksHandler {
 private:
  Now link_now() override { return {}; }
  const Greeter& greeter() const override { return greeter_; }
  void handle_refusal(const Refusal&) override {}
  void handle_peer_up(const Hello&) override {}
  void handle_peer_down(const NodeId&) override {}
  void handle_peer_message(const NodeId&, Message&&) override {}
  void handle_dial_failed(const std::string&, const std::string&) override {}

  struct Idle : ReactorHandler {
    void handle_wake() override {}
  } idle_;
  MemoryStore store_;
  StepRunner greeter_{{}, store_, Random(1)};
  NodeOptions options_;
  AsioReactor reactor_{{}, idle_};
  Links links_{reactor_, {.wire_version = kWireVersionOldest}, *this, Random(2)};
  Backpressure backpressure_{options_, links_};

 protected:
  static constexpr NodeId kPeer{0, 2};

  bool send(Body body) {
    Send effect({kPeer}, RequestId{9}, std::move(body));
    return sender.send(effect);
  }

  std::vector<Message> replacements;
  MessageSender sender{links_, backpressure_,
                       [this](Send& effect) { replacements.push_back(effect.message); }};
};

TEST_F(MessageSenderTest, ARequestThatThePeerCannotDecodeIsAnsweredHere) {
  EXPECT_FALSE(send(WriteRequest{.kind = WriteKind::operate}));
  const auto answers = sender.take_own_answers();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].from, kPeer);
  EXPECT_EQ(answers[0].message.id, RequestId{9});
  const auto& refusal = get_as<ErrorReply>(answers[0].message.body);
  EXPECT_EQ(refusal.error.code, ErrorCode::version_mismatch);
  EXPECT_FALSE(refusal.in_doubt);
}

TEST_F(MessageSenderTest, ABatchOfWritesIsSplitForAnOlderPeer) {
  ReplicaMultiPut batch;
  batch.puts.resize(2);
  EXPECT_FALSE(send(std::move(batch)));
  ASSERT_EQ(replacements.size(), 2U);
  EXPECT_TRUE(holds_alternative<ReplicaPut>(replacements[1].body));
  EXPECT_FALSE(sender.has_own_answers());
}

}  // namespace
}  // namespace dynakv
