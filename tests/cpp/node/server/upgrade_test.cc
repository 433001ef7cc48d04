// Nodes of two releases run side by side, and are upgraded one after the other while requests go on
// (I27).
#include <gtest/gtest.h>

#include <set>

#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "tests/cpp/node/test_cluster.h"

namespace dynakv {
namespace {

std::string scan(Client& client, std::set<Bytes>& found) {
  Bytes from;
  do {
    const Reply reply = run(client, {ScanOperation{{"default", "", from, 100}, {}}}).front();
    const auto* page = get_if<ScanReply>(&reply.outcome);
    if (page == nullptr) return text_of(reply);
    for (const auto& [name] : page->names) found.insert(name);
    from = page->next;
  } while (!from.empty());
  return {};
}

TEST(Upgrade, BucketsCannotBeClearedBesideAnOlderNode) {
  TestCluster cluster(3, StorageKind::rocksdb);
  cluster.options[2].wire_version = kClearsSince - 1;
  cluster.start();
  const auto client = cluster.client();
  const auto clear = [&] {
    const Layout next = with_clear(*client->layout(), {"default"}).value();
    return text_of(run(*client, {StatusOperation{.next_layout = encode_layout(next)}}).front());
  };
  EXPECT_NE(clear().find("older release"), std::string::npos);
  cluster.options[2].wire_version = kWireVersion;
  cluster.restart(2);
  EXPECT_TRUE(wait_until([&] { return clear() == "no error"; }));
}

TEST(Upgrade, CollectionsAreRefusedBesideAnOlderNode) {
  TestCluster cluster(3, StorageKind::rocksdb);
  cluster.options[2].wire_version = kCollectionsSince - 1;
  cluster.start();
  const auto client = cluster.client();
  const WriteOperation item{.bucket = item_keyspace_of("default"), .key = item_key("ann", "m")};
  const auto put = [&] { return text_of(run(*client, {item}).front()); };
  EXPECT_NE(put().find("older release"), std::string::npos);
  cluster.options[2].wire_version = kWireVersion;
  cluster.restart(2);
  EXPECT_TRUE(wait_until([&] { return put() == "no error"; }));
}

TEST(Upgrade, GoesNodeByNodeWhileRequestsGoOn) {
  TestCluster cluster(3, StorageKind::rocksdb);
  for (NodeOptions& node : cluster.options) node.wire_version = kWireVersionOldestReleased;
  cluster.start();
  const auto client = cluster.client();
  std::set<Bytes> written;
  const auto write_some = [&] {
    for (int i = 0; i < 50; ++i) {
      const Bytes key = "k" + std::to_string(written.size());
      ASSERT_EQ(text_of(run(*client, {put_of(key, key)}).front()), "no error");
      ASSERT_EQ(values_of(run(*client, {get_of(key)}).front()), std::vector<Bytes>{key});
      written.insert(key);
    }
  };
  write_some();
  std::set<Bytes> found;
  EXPECT_EQ(scan(*client, found), "");
  EXPECT_EQ(found, written);
  for (std::size_t i = 0; i < 3; ++i) {
    cluster.options[i].wire_version = kWireVersion;
    cluster.restart(i);
    ASSERT_TRUE(cluster.nodes[i]->wait_ready(kTestTimeout, 2).has_value());
    write_some();
  }
  EXPECT_TRUE(wait_until([&] {
    found.clear();
    return scan(*client, found).empty();
  }));
  EXPECT_EQ(found, written);

  // And back again: nothing that the older release does not know was switched on.
  cluster.options[1].wire_version = kWireVersionOldestReleased;
  cluster.restart(1);
  write_some();
}

TEST(Upgrade, AnOlderOwnerGetsTheWritesOfABatchOneByOne) {
  TestCluster cluster(3, StorageKind::rocksdb);
  cluster.options[2].wire_version = 5;
  cluster.start();
  const auto client = cluster.client();
  std::vector<Operation> puts;
  for (int i = 0; i < 300; ++i) {
    puts.push_back(put_of("k" + std::to_string(i), "v"));
    std::get<WriteOperation>(puts.back()).options.quorum = QuorumSize::count(3);
  }
  for (const Reply& reply : run(*client, std::move(puts))) {
    ASSERT_TRUE(holds_alternative<WriteReply>(reply.outcome)) << text_of(reply);
  }
}

void expect_refusal_until_upgraded(const std::string& conflict, std::uint8_t older_version) {
  TestCluster cluster(3, StorageKind::rocksdb);
  cluster.options[2].wire_version = older_version;
  cluster.start();
  const auto client = cluster.client();
  const auto create = [&] {
    const BucketProperties properties = apply_properties({}, {{"conflict", conflict}}).value();
    const Layout next = with_bucket(*client->layout(), "stats", properties).value();
    return run(*client, {StatusOperation{.next_layout = encode_layout(next)}}).front();
  };
  EXPECT_NE(text_of(create()).find("older release"), std::string::npos);
  cluster.options[2].wire_version = kWireVersion;
  cluster.restart(2);
  EXPECT_TRUE(wait_until([&] { return holds_alternative<LayoutReply>(create().outcome); }));
}

TEST(Upgrade, ACrdtBucketIsRefusedUntilEveryNodeSupportsIt) {
  expect_refusal_until_upgraded("crdt", 6);
}

TEST(Upgrade, AStrongBucketIsRefusedUntilEveryNodeSupportsIt) {
  expect_refusal_until_upgraded("strong", 7);
}

}  // namespace
}  // namespace dynakv
