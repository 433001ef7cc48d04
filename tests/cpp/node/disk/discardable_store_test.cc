#include "dynakv/node/disk/discardable_store.h"

#include <gtest/gtest.h>

#include "tests/cpp/node/test_cluster.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv {
namespace {

class DiscardableStore : public ::testing::TestWithParam<StorageKind> {
 protected:
  static bool stop_and_ask(Node& node) {
    EXPECT_TRUE(node.stop());
    return node.is_discardable();
  }
};

TEST_P(DiscardableStore, IsNotThatOfARunningNode) {
  TestCluster cluster(1, GetParam());
  cluster.start();
  EXPECT_FALSE(cluster.nodes[0]->is_discardable());
  EXPECT_TRUE(stop_and_ask(*cluster.nodes[0]));
}

TEST_P(DiscardableStore, StaysSoAfterReadsAndRefusedWrites) {
  TestCluster cluster(1, GetParam());
  cluster.start();
  const WriteOperation refused{
      .bucket = "default", .key = "k", .value = "v", .options = {.quorum = QuorumSize::count(2)}};
  const auto replies = run(*cluster.client(), {get_of("k"), refused});
  ASSERT_TRUE(holds_alternative<ErrorReply>(replies.back().outcome));
  EXPECT_TRUE(stop_and_ask(*cluster.nodes[0]));
}

TEST_P(DiscardableStore, IsNeitherThatOfACoordinatorNorThatOfAReplica) {
  TestCluster cluster(2, GetParam());
  cluster.start();
  ASSERT_EQ(text_of(run(*cluster.client(), {put_of("k", "v")}).front()), "no error");
  EXPECT_FALSE(stop_and_ask(*cluster.nodes[0]));
  EXPECT_FALSE(stop_and_ask(*cluster.nodes[1]));
}

INSTANTIATE_TEST_SUITE_P(In, DiscardableStore,
                         ::testing::Values(StorageKind::memory, StorageKind::rocksdb));

TEST(DiscardableDisk, HoldsNoWriteOfAnEarlierRun) {
  TestCluster cluster(1, StorageKind::rocksdb);
  cluster.start();
  run(*cluster.client(), {put_of("k", "v")});
  cluster.restart(0);
  cluster.nodes[0]->kill();
  EXPECT_FALSE(cluster.nodes[0]->is_discardable());
}

class DiskInMemory final : public MemoryStore {
 public:
  bool is_on_disk() const override { return true; }
  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override {
    if (is_corrupt) return fail(ErrorCode::corruption, "a checksum is wrong");
    return MemoryStore::scan(space, first, last, limit);
  }

  bool is_corrupt = false;
};

TEST(DiscardableDisk, IsReadableAndHoldsNoHint) {
  testing::CoreCluster cluster(3);
  DiskInMemory disk;
  EXPECT_TRUE(is_discardable(cluster.core(0), disk, false));
  disk.is_corrupt = true;
  EXPECT_FALSE(is_discardable(cluster.core(0), disk, false));
  disk.is_corrupt = false;
  disk.put(Space::hints, "owner and key", "hint");
  EXPECT_FALSE(is_discardable(cluster.core(0), disk, false));
}

}  // namespace
}  // namespace dynakv
