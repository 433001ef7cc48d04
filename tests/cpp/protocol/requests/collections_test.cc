// Range reads over owners that differ, and the repair of large collections.
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"
#include "dynakv/protocol/messages/repair/reap_messages.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/repair/tree_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/messages/request_id.h"
#include "dynakv/protocol/messages/rights.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

class Collections : public ::testing::Test {
 protected:
  using Names = std::vector<Bytes>;

  static Bytes store_key_of(BytesView sort_key) {
    const Bytes keyspace = item_keyspace_of("default");
    const Bytes key = item_key("ann", sort_key);
    return object_key({keyspace, key});
  }
  static Bytes numbered(int number) { return std::to_string(10'000'000 + number); }
  static Bytes object_of(bool is_deleted) {
    Object object;
    object.put({}, {ActorId{7}, 1}, {.value = "v"});
    if (is_deleted) object.remove(Context(object.context()));
    return encode_object(object);
  }

  void start() {
    cluster_ = std::make_unique<CoreCluster>(3, BucketProperties{}, BucketMap{}, protocol_);
  }
  CoreCluster& cluster() { return *cluster_; }
  /// Bypasses the node, which must be restarted afterwards.
  void store(int node, BytesView sort_key, bool is_deleted = false) {
    MemoryStore& disk = *cluster().node(node).store;
    disk.put(Space::objects, store_key_of(sort_key), object_of(is_deleted));
    ASSERT_TRUE(disk.write_step());
  }
  void restart_all() {
    for (int node = 0; node < 3; ++node) {
      cluster().crash(node);
      cluster().start(node);
      cluster().connect(node);
    }
    cluster().run();
  }
  bool all_equal() {
    const auto& first = cluster().node(0).store->written(Space::objects);
    return first == cluster().node(1).store->written(Space::objects) &&
           first == cluster().node(2).store->written(Space::objects);
  }

  Reply page(const ItemRange& range, const OperationOptions& options = {}) {
    return cluster().finish(cluster().begin(
        0, RangeOperation{item_keyspace_of("default"), item_key("ann", {}), range, options}));
  }
  Names read_all(ItemRange range, const OperationOptions& options) {
    Names names;
    for (;;) {
      const auto reply = get_as<ItemRangeReply>(page(range, options).outcome);
      ++page_count_;
      for (const EncodedItem& item : reply.items) names.push_back(item.sort_key);
      if (reply.next.empty()) return names;
      range.continue_at(reply.next);
    }
  }
  /// Returns the bytes that anti-entropy sends until the owners are equal.
  std::size_t repair_traffic(std::uint64_t repairs) {
    std::size_t bytes = 0;
    cluster().filter = [&bytes](const NodeId&, const NodeId&, const Message& message) {
      if (RequestIds::waiter_of(message.id) != Waiter::anti_entropy) return true;
      Bytes frame;
      EXPECT_TRUE(encode_message(message, frame));
      bytes += frame.size();
      return true;
    };
    const auto sent = [this] {
      std::uint64_t sum = 0;
      for (int node = 0; node < 3; ++node) sum += cluster().counter(node, "anti_entropy_sent");
      return sum;
    };
    for (int turn = 0; turn < 50'000 && sent() < repairs; ++turn) {
      cluster().advance(milliseconds(3));
    }
    cluster().filter = nullptr;
    return bytes;
  }

  ProtocolOptions protocol_;
  int page_count_ = 0;

 private:
  std::unique_ptr<CoreCluster> cluster_;
};

TEST_F(Collections, AShortPageHidesNoItemAndRevivesNone) {
  protocol_.anti_entropy.is_on = protocol_.reaping.is_on = false;
  protocol_.scans.range_record_count = 4;
  start();
  // Node 0 has every delete, so its pages end early. Only it has "m"; only node 1 has "n".
  for (int number = 0; number < 10; ++number) {
    for (const char* side : {"a", "z"}) {
      store(0, side + numbered(number), true);
      if (number == 5) store(1, side + numbered(number));
    }
  }
  store(0, "m");
  store(1, "n");
  restart_all();
  cluster().crash(2);
  const OperationOptions options{.read_repair = ReadRepair::off};
  EXPECT_EQ(read_all({.count_max = 100}, options), (Names{"m", "n"}));
  EXPECT_EQ(page_count_, 6);
  EXPECT_EQ(read_all({.is_reversed = true, .count_max = 1}, options), (Names{"n", "m"}));
}

TEST_F(Collections, ARangeRepairsWhatItReadsAndEqualOwnersSendNoValues) {
  protocol_.anti_entropy.is_on = protocol_.reaping.is_on = false;
  start();
  for (int node = 0; node < 3; ++node) {
    store(node, numbered(node));
    store(node, "deleted", node == 2);
  }
  restart_all();
  const OperationOptions all{.quorum = QuorumSize::all()};
  const Names expected{numbered(0), numbered(1), numbered(2)};
  EXPECT_EQ(read_all({.count_max = 10}, all), expected);
  EXPECT_TRUE(all_equal());
  int confirmations = 0;
  cluster().filter = [&](const NodeId&, const NodeId&, const Message& message) {
    const auto* answer = get_if<ReplicaItemPage>(&message.body);
    confirmations += answer != nullptr && answer->items.empty() ? 1 : 0;
    EXPECT_FALSE(holds_alternative<ReplicaPut>(message.body));
    return true;
  };
  EXPECT_EQ(read_all({.count_max = 10}, all), expected);
  EXPECT_EQ(confirmations, 2);
}

TEST_F(Collections, OneDifferingItemOfManyIsRepairedCheaply) {
  const char* given = std::getenv("DYNAKV_ITEMS");
  const int count = given != nullptr ? std::stoi(given) : 20'000;
  start();
  for (int node = 0; node < 3; ++node) {
    for (int number = 0; number < count; ++number) {
      if (node != 1 || number != count - 7) store(node, numbered(number));
    }
  }
  restart_all();
  const std::size_t bytes = repair_traffic(1);
  std::printf("  %d items: %zu bytes\n", count, bytes);
  EXPECT_TRUE(all_equal());
  // Comparing by marks alone would take 12 bytes per item.
  EXPECT_LT(bytes, static_cast<std::size_t>(count) + 60'000);
}

TEST_F(Collections, OwnersThatLackLongStretchesConverge) {
  protocol_.anti_entropy.object_count = 16;
  protocol_.anti_entropy.page_bytes = 512;
  start();
  for (int number = 0; number < 600; ++number) store(number / 200, numbered(number));
  restart_all();
  (void)repair_traffic(1200);
  for (int turn = 0; turn < 100 && !all_equal(); ++turn) cluster().advance(milliseconds(200));
  EXPECT_TRUE(all_equal());
  EXPECT_EQ(cluster().node(0).store->written(Space::objects).size(), 600U);
}

TEST(CollectionMessages, NeedTheRightsOfTheirBucket) {
  Layout layout;
  layout.users = {{"reader", {{{Right::read, "inbox"}}, {}}}};
  const ClientProof proof{{"reader"}, {}, {}};
  const auto head_of = [](BytesView bucket) {
    return RequestHead{.bucket = item_keyspace_of(bucket)};
  };
  EXPECT_TRUE(check_right(&layout, proof, Body(ItemRangeRequest{.head = head_of("inbox")})));
  EXPECT_FALSE(check_right(&layout, proof, Body(ItemRangeRequest{.head = head_of("inbox2")})));
  EXPECT_FALSE(check_right(&layout, proof, Body(WriteRequest{.head = head_of("inbox")})));
}

}  // namespace
}  // namespace dynakv::testing
