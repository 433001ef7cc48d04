// B42, B46: an object that joins have made larger than any limit for puts is read, hinted and
// recovered like any other.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/cpp/node/test_cluster.h"

namespace dynakv {
namespace {

constexpr int kWritesPerSide = 7;
constexpr std::size_t kWrittenBytes = 1u << 20;

Bytes value(std::size_t side, int i) {
  Bytes made(kWrittenBytes, static_cast<char>('a' + side));
  made[0] = static_cast<char>('0' + i);
  return made;
}

class LargeObject : public ::testing::Test {
 protected:
  LargeObject() : cluster_(3, StorageKind::rocksdb, Durability::os) {
    for (NodeOptions& node : cluster_.options) {
      node.development = true;
      node.protocol.gossip.interval = milliseconds(100);
      node.protocol.gossip.detector.silence_min = milliseconds(500);
      node.protocol.gossip.detector.silence_max = milliseconds(900);
      node.protocol.gossip.detector.ask_before = milliseconds(200);
    }
  }
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(cluster_.start());
    set_cuts(1000);
    for (std::size_t side = 0; side < 3; ++side) write_alone(side);
    // A write that still waits for its replicas would make its hints later, whenever that is.
    ASSERT_TRUE(wait_until([&] { return sum_of("hints_made") == 3 * 2 * kWritesPerSide; }));
    set_cuts(0);
  }
  void set_cuts(std::uint32_t permille) {
    for (const auto& node : cluster_.nodes) {
      std::vector<LinkFault> faults;
      for (const auto& other : cluster_.nodes) {
        if (other != node && permille > 0) faults.push_back({other->id(), permille, permille, {}});
      }
      ASSERT_TRUE(node->set_link_faults(faults).has_value());
    }
  }
  void write_alone(std::size_t side) {
    ClientOptions options;
    options.prefer = cluster_.options[side].name;
    const auto client = cluster_.client(options);
    ASSERT_NE(client, nullptr);
    for (int i = 0; i < kWritesPerSide; ++i) {
      WriteOperation put{.bucket = "default", .key = "k", .value = value(side, i)};
      put.options.quorum = QuorumSize::count(1);
      ASSERT_EQ(text_of(run(*client, {put}).front()), "no error");
    }
  }
  /// Whether a read of this node's copy alone returns every value that was acknowledged.
  bool has_all(std::size_t node) {
    ClientOptions options;
    options.prefer = cluster_.options[node].name;
    const auto client = cluster_.client(options);
    GetOperation get{.bucket = "default", .key = "k"};
    get.options.quorum = QuorumSize::count(1);
    get.options.timeout = kTestTimeout;
    std::vector<Bytes> values = values_of(run(*client, {get}).front());
    std::sort(values.begin(), values.end());
    std::vector<Bytes> expected;
    for (std::size_t side = 0; side < 3; ++side) {
      for (int i = 0; i < kWritesPerSide; ++i) expected.push_back(value(side, i));
    }
    std::sort(expected.begin(), expected.end());
    return values == expected;
  }
  std::uint64_t sum_of(const char* counter) {
    std::uint64_t sum = 0;
    for (const auto& node : cluster_.nodes) sum += node->status().counters.at(counter);
    return sum;
  }

  TestCluster cluster_;
};

TEST_F(LargeObject, IsReadThroughEveryNodeAndItsHintsComeHome) {
  EXPECT_TRUE(wait_until([&] { return sum_of("hints_pending") == 0; }));
  for (std::size_t node = 0; node < 3; ++node) {
    EXPECT_TRUE(wait_until([&] { return has_all(node); })) << node;
  }
  for (const auto& node : cluster_.nodes) {
    EXPECT_EQ(node->status().counters.at("node.frames_too_large"), 0u);
  }
}

TEST_F(LargeObject, IsRecoveredByAWipedNode) {
  // Then all copies are equal. Reads would tell too, and their repairs could come before recovery.
  ASSERT_TRUE(wait_until([&] { return sum_of("hints_pending") == 0; }));
  const NodeId id = cluster_.nodes[0]->id();
  cluster_.nodes[0].reset();
  std::filesystem::remove_all(cluster_.options[0].data_dir);
  cluster_.options[0].contact_points = {cluster_.options[1].listen, cluster_.options[2].listen};
  cluster_.restart(0);
  const Node& node = *cluster_.nodes[0];
  ASSERT_TRUE(wait_until([&] { return node.id() == id && node.status().ready; }));
  ASSERT_TRUE(wait_until([&] { return !node.status().recovering; }));
  EXPECT_GE(node.status().counters.at("recovered_records"), 1u);
  EXPECT_TRUE(has_all(0));
}

}  // namespace
}  // namespace dynakv
