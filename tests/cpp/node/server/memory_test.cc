// What a node keeps for others is bounded for all of them together, measured as the memory that the
// process really takes (I23).
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/adapters/rocksdb/rocksdb_store.h"
#include "dynakv/adapters/system/system_identity.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "tests/cpp/node/stranger.h"
#include "tests/cpp/node/test_cluster.h"
#include "tests/cpp/support/resident_memory.h"

namespace dynakv {
namespace {

constexpr std::size_t kMiB = std::size_t{1} << 20;
constexpr std::size_t kInFlightBytesMax = 64 * kMiB;
/// Messages are copied on their way, and the allocator keeps some of what was freed.
constexpr std::size_t kGrowthMax = 4 * kInFlightBytesMax;

class Memory : public ::testing::Test {
 protected:
  Memory() : cluster_(1) {
    cluster_.options[0].protocol.admission.in_flight_bytes_max = kInFlightBytesMax;
  }

  std::uint64_t counter(const char* name) { return cluster_.nodes[0]->status().counters.at(name); }
  std::unique_ptr<Stranger> greeted(Role role) {
    auto stranger = std::make_unique<Stranger>(cluster_.nodes[0]->address());
    Hello hello;
    hello.role = role;
    hello.padding = encode_padding({kWireVersion});
    hello.sender = {9, ++strangers_};
    hello.name = "stranger";
    hello.address = "127.0.0.1:1";
    stranger->send(Message{RequestId{}, hello});
    const auto answer = stranger->receive();
    EXPECT_TRUE(answer.has_value() && holds_alternative<Hello>(answer->body));
    return stranger;
  }
  void expect_service() {
    const auto client = cluster_.client();
    ASSERT_NE(client, nullptr);
    const Operation put = put_of("k", Bytes(kMiB, 'v'));
    EXPECT_TRUE(wait_until([&] { return code_of(run(*client, {put}).front()) == ErrorCode{}; }));
  }

  TestCluster cluster_;
  std::uint64_t strangers_ = 0;
};

TEST_F(Memory, ReadersThatNeverReadShareOneBound) {
  ASSERT_NO_FATAL_FAILURE(cluster_.start());
  const auto writer = cluster_.client();
  ASSERT_EQ(code_of(run(*writer, {put_of("large", Bytes(kMiB, 'x'))}).front()), ErrorCode{});
  const PeakGrowth growth;
  std::uint64_t requests = 0;
  const auto ask = [&](Stranger& reader, int count) {
    Bytes frames;
    const GetRequest get{{"default", "large", LayoutVersion{1}, seconds(60), false}};
    for (; count > 0; --count) EXPECT_TRUE(encode_message({RequestId{++requests}, get}, frames));
    reader.send(frames);
  };
  std::vector<std::unique_ptr<Stranger>> readers;
  for (int i = 0; i < 24; ++i) {
    readers.push_back(greeted(Role::client));
    ask(*readers.back(), 60);
  }
  EXPECT_TRUE(wait_until([&] { return counter("refused") > 100; }));
  // The system takes some of what waits for them. They ask for more until there is no room for
  // anybody: then some of them lose their connections, and others are served.
  EXPECT_TRUE(wait_until([&] {
    if (counter("in_flight_bytes") < kInFlightBytesMax) {
      for (const auto& reader : readers) ask(*reader, 1);
    }
    return counter("node.connections_closed_full") > 0;
  }));
  expect_service();
  EXPECT_LT(growth.bytes(), kGrowthMax);
}

TEST_F(Memory, WritersThatNeverEndShareOneBound) {
  ASSERT_NO_FATAL_FAILURE(cluster_.start());
  Bytes frames;
  WriteRequest put{.head = {"default", "k", LayoutVersion{1}, seconds(60), false}};
  put.value.assign(16 * kMiB, 'x');
  ASSERT_TRUE(encode_message({RequestId{1}, std::move(put)}, frames));
  const BytesView unfinished = BytesView(frames).substr(0, 15 * kMiB);
  const PeakGrowth growth;
  std::vector<std::unique_ptr<Stranger>> writers;
  for (int i = 0; i < 30; ++i) {
    writers.push_back(greeted(Role::client));
    writers.back()->send(unfinished);
  }
  // It is told as soon as a part has found no room.
  const auto answer = writers.back()->receive();
  ASSERT_TRUE(answer.has_value());
  const auto* error = get_if<ErrorReply>(&answer->body);
  ASSERT_NE(error, nullptr);
  EXPECT_EQ(error->error.code, ErrorCode::overloaded);
  EXPECT_FALSE(error->in_doubt);
  expect_service();
  EXPECT_LT(growth.bytes(), kGrowthMax);
}

// Its records would take 32 times their bytes. A client's page is refused by its header. Whoever
// says that it is a node may send one, but no list is that long.
TEST_F(Memory, APageOfARecoveryFromAStrangerIsNotDecoded) {
  ASSERT_NO_FATAL_FAILURE(cluster_.start());
  Bytes frames;
  RecoveryPage page;
  page.records.resize(600'000);
  ASSERT_TRUE(encode_message({RequestId{1}, std::move(page)}, frames));
  for (const Role role : {Role::client, Role::node}) {
    const auto stranger = greeted(role);
    const PeakGrowth growth;
    stranger->send(frames);
    EXPECT_TRUE(stranger->is_closed());
    EXPECT_LT(growth.bytes(), 16 * kMiB);
  }
}

class MemoryAtStart : public Memory {
 protected:
  MemoryAtStart() {
    NodeOptions& node = cluster_.options[0];
    node.storage = StorageKind::rocksdb;
    node.durability = Durability::os;
    node.memtable_bytes = 4 * kMiB;
    node.block_cache_bytes = 8 * kMiB;  // the scan of the hints fills it
  }
  /// As if the node had kept them in an earlier run.
  void keep_hints(std::uint64_t count) {
    const NodeOptions& node = cluster_.options[0];
    const auto store = RocksDbStore::open(
        {.directory = node.data_dir + "/db", .boot_id = system_evidence(node.data_dir)->boot_id});
    ASSERT_TRUE(store.has_value()) << store.error().message;
    const HintOptions options;
    HintTable hints(**store, Random(1), options);
    ASSERT_TRUE(hints.load({}, 1, true).has_value());
    for (std::uint64_t i = 1; i <= count; ++i) {
      Object object;
      object.put({}, Dot{ActorId{7}, i}, Payload{Bytes(kMiB, 'x'), "", {}, 0, 0});
      const Bytes key = "k" + std::to_string(i);
      ASSERT_TRUE(hints.keep({}, {1, 2}, {"default", key}, object).has_value());
      ASSERT_TRUE((*store)->write_step().has_value());
    }
    // Else the start replays the logs of up to three of this store's large memtables. How many is a
    // race with RocksDB's threads, and each adds 20 to 30 MiB.
    ASSERT_TRUE((*store)->flush().has_value());
  }
};

using MemoryAtStartSlow = MemoryAtStart;

TEST_F(MemoryAtStartSlow, DoesNotGrowWithTheHints) {
  ASSERT_NO_FATAL_FAILURE(cluster_.start());
  cluster_.nodes[0].reset();
  ASSERT_NO_FATAL_FAILURE(keep_hints(128));
  const PeakGrowth growth;
  ASSERT_NO_FATAL_FAILURE(cluster_.restart(0));
  EXPECT_EQ(counter("hints_pending"), 128u);
  EXPECT_LT(growth.bytes(), 64 * kMiB);  // half of the hints
}

}  // namespace
}  // namespace dynakv
