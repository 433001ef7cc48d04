// The commands of a connection do not time out behind each other's large values.
#include "dynakv/node/resp/connection/pipeline.h"

#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "dynakv/node/resp/execution/interpreter.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/requests/admission/admission.h"
#include "dynakv/protocol/routing/request_error.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kPageBytes = std::size_t{512} << 10;

std::string times(std::size_t count, const std::string& text) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) all += text;
  return all;
}

/// One connection, whose operations are answered over a slow link. The key "page" has kPageBytes.
class SlowPipeline : public ::testing::Test, FrontendHost, ConnectionProblems {
 protected:
  SlowPipeline() {
    cluster_.filter = [this](const NodeId&, const NodeId& to, const Message& message) {
      if (to != service_.id()) return true;
      link_.push_back(message);
      if (link_.size() > reply_count_max && holds_alternative<GetReply>(message.body)) {
        link_.back().body = refused(no_room_error());
      }
      return false;
    };
    converse("SETRANGE page " + std::to_string(kPageBytes - 1) + " x\n");
  }

  /// Returns the replies without their zero bytes.
  Bytes converse(const std::string& commands) {
    const Instant begun = cluster_.now.steady;
    pipeline_.feed(commands);
    Bytes output;
    do {
      cluster_.advance(kTick);
      service_.begin_turn(cluster_.now, cluster_.core(0));
      deliver();
      service_.advance();
      pipeline_.advance(output, kResponseBytesMax);
      service_.advance();
      while (auto request = service_.take_request()) {
        cluster_.queue.push_back({service_.id(), cluster_.id(0), std::move(*request)});
      }
      cluster_.run();
      took = cluster_.now.steady - begun;
    } while (!pipeline_.is_idle() && took < seconds(60));
    std::erase(output, '\0');
    return output;
  }

  const std::string page = "$" + std::to_string(kPageBytes) + "\r\nx\r\n";
  std::size_t pages_per_second = 8;
  /// The link stops after this many bytes.
  std::size_t bytes_left = SIZE_MAX;
  /// While the link holds this many replies, gets are refused for lack of memory.
  std::size_t reply_count_max = SIZE_MAX;
  Duration took;

 private:
  static constexpr int kTicksPerSecond = 20;
  static constexpr Duration kTick = milliseconds(1000 / kTicksPerSecond);

  void deliver() {
    credit_ += pages_per_second * kPageBytes / kTicksPerSecond;
    for (; !link_.empty(); link_.pop_front()) {
      const std::size_t bytes = message_bytes(link_.front().body);
      if (bytes > credit_ || bytes > bytes_left) return;
      credit_ -= bytes;
      bytes_left -= bytes;
      service_.receive(std::move(link_.front()));
    }
    credit_ = 0;
  }

  const NodeCore& core() const override { return *cluster_.nodes.front()->core; }
  NodeStatus status() const override { return {}; }
  void handle_connection_exception(const std::string&, const std::string& what) override {
    ADD_FAILURE() << what;
  }

  dynakv::testing::CoreCluster cluster_{
      3, {}, {{"db0", {.kind = ObjectKind::crdt}}}, {}, &command_interpreter()};
  const NodeOptions options_{.name = "n0", .creates_strong_databases = false};
  DataService service_{options_, Random(1)};
  Server server_{.context = {options_, *this, *this, service_}};
  Pipeline pipeline_{{.server = server_, .caller = Caller(service_), .id = 1}, [] {}};
  std::deque<Message> link_;
  std::size_t credit_ = 0;
};

TEST_F(SlowPipeline, ReadsThatWereExpectedToBeSmallAreAllAnswered) {
  converse(times(kPipelineDepth, "GET absent\n"));
  EXPECT_EQ(converse(times(kPipelineDepth, "GET page\n")), times(kPipelineDepth, page));
  EXPECT_GT(took, kServiceTimeout);
}

TEST_F(SlowPipeline, ReadsThatExhaustTheNodesMemoryAreAllAnswered) {
  converse(times(kPipelineDepth, "GET absent\n"));
  reply_count_max = 24;
  EXPECT_EQ(converse(times(kPipelineDepth, "GET page\n")), times(kPipelineDepth, page));
}

// A write is not repeated, so the link must carry the service's window well within the timeout.
TEST_F(SlowPipeline, WritesBetweenLargeReadsAreAllAnswered) {
  converse(times(8, "GET page\n"));
  std::string commands;
  for (int i = 0; i < 16; ++i) {
    commands += times(3, "GET page\n") + "INCR k" + std::to_string(i) + "\n";
  }
  EXPECT_EQ(converse(commands), times(16, times(3, page) + ":1\r\n"));
  EXPECT_GT(took, kServiceTimeout);
}

TEST_F(SlowPipeline, TheKeysOfOneCommandAreAllRead) {
  pages_per_second = 4;
  EXPECT_EQ(converse("MGET" + times(32, " page") + "\n"), "*32\r\n" + times(32, page));
  EXPECT_GT(took, kServiceTimeout);
}

TEST_F(SlowPipeline, AReadIsRepeatedOnlyWhileLargeValuesArrive) {
  bytes_left = 5 * kPageBytes;
  EXPECT_TRUE(converse("MGET" + times(8, " page") + "\n").starts_with("-TRYAGAIN"));
  EXPECT_LT(took, kServiceTimeout * 3);
  EXPECT_TRUE(converse("GET page\n").starts_with("-TRYAGAIN"));
  EXPECT_LT(took, kServiceTimeout * 2);
}

TEST_F(SlowPipeline, SmallReadsStillOverlap) {
  converse(times(kPipelineDepth, "GET absent\n"));
  EXPECT_EQ(converse(times(kPipelineDepth, "GET absent\n")), times(kPipelineDepth, "$-1\r\n"));
  EXPECT_EQ(took, milliseconds(100));
}

}  // namespace
}  // namespace dynakv::resp
