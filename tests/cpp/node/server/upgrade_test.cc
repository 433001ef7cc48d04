// Nodes of two releases run side by side, and are upgraded one after the other while requests go on
// (I27).
#include <gtest/gtest.h>

#include <set>

#include "dynakv/protocol/messages/client/scan_messages.h"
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

TEST(Upgrade, GoesNodeByNodeWhileRequestsGoOn) {
  TestCluster cluster(3, StorageKind::rocksdb);
  for (NodeOptions& node : cluster.options) node.wire_version = kWireVersionOldest;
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
  cluster.options[1].wire_version = kWireVersionOldest;
  cluster.restart(1);
  write_some();
}

TEST(Upgrade, ANodeBeforeThePreviousReleaseIsRefusedAndRejoinsOnceUpgraded) {
  TestCluster cluster(3, StorageKind::rocksdb);
  cluster.start();
  const auto client = cluster.client();
  const NodeId id = cluster.nodes[2]->status().id;
  cluster.options[2].wire_version = kWireVersionOldest - 1;
  cluster.restart(2);
  EXPECT_TRUE(wait_until(
      [&] { return cluster.nodes[0]->status().counters.at("node.handshakes_refused") > 0; }));
  EXPECT_FALSE(cluster.nodes[2]->wait_ready(Duration{}, 1).has_value());
  EXPECT_EQ(text_of(run(*client, {put_of("k", "v")}).front()), "no error");

  cluster.options[2].wire_version = kWireVersion;
  cluster.restart(2);
  ASSERT_TRUE(cluster.nodes[2]->wait_ready(kTestTimeout, 2).has_value());
  EXPECT_EQ(cluster.nodes[2]->status().id, id);
}

}  // namespace
}  // namespace dynakv
