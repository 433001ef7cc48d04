// A proposer never goes on without its own vote, and full owners never block a partition.
#include <gtest/gtest.h>

#include <memory>

#include "tests/cpp/support/strong_owners.h"

namespace dynakv::testing {
namespace {

class OnceUnreadableStore final : public MemoryStore {
 public:
  Result<std::optional<Bytes>> get(Space space, BytesView key) override {
    if (--reads_until_failure == 0) return fail(ErrorCode::storage, "the read has failed");
    return MemoryStore::get(space, key);
  }

  int reads_until_failure = 0;
};

TEST(OwnVote, NoFailedReadOfTheProposerLosesAnAcknowledgedWrite) {
  for (const PartitionKind kind : {PartitionKind::single_key, PartitionKind::collection}) {
    bool has_failed = true;
    for (int read = 1; has_failed; ++read) {
      SCOPED_TRACE(read);
      StrongOwners owners(kind);
      const auto store = std::make_shared<OnceUnreadableStore>();
      owners.move_to(0, store);
      owners.wait(seconds(2));
      owners.write(0, "a", "old");
      ASSERT_TRUE(owners.is_write_acknowledged());
      store->reads_until_failure = read;
      owners.write(0, "a", "new");
      owners.wait(milliseconds(100));
      has_failed = std::exchange(store->reads_until_failure, 0) <= 0;
      const bool is_acknowledged = owners.is_write_acknowledged();
      const Bytes found = owners.read(0, "a");
      EXPECT_TRUE(found == "new" || (found == "old" && !is_acknowledged)) << found;
      owners.crash(0);
      EXPECT_EQ(owners.read(1, "a"), found);
    }
  }
}

class FullOwners : public ::testing::Test {
 protected:
  /// The tombstone of the first has more than a removal may always have, and that of "b" less.
  const Bytes long_name = Bytes(900, 'a');
  StrongOwners owners{
      PartitionKind::collection, 3, 0, {.small_head_bytes = 300, .removal_bytes_max = 600}};

  FullOwners() {
    owners.write(0, long_name, "1");
    owners.write(0, "b", "1");
  }
  void fill_others(SpareSpace spare) {
    for (const int owner : {1, 2}) owners.fill_disk(owner, spare);
  }
  void expect_reads_and_small_deletes() {
    EXPECT_EQ(owners.read(0, "b"), "1");
    owners.write(0, "b", "");
    EXPECT_TRUE(owners.is_write_acknowledged());
    EXPECT_EQ(owners.read(0, "b"), "absent");
  }
};

TEST_F(FullOwners, RefuseARemovalBeyondTheirSpareSpaceBeforeItIsProposed) {
  fill_others({1600, 1600});
  owners.wait(seconds(5));
  owners.write(0, long_name, "");
  EXPECT_TRUE(owners.is_refused_for_space());
  EXPECT_EQ(owners.read(0, long_name), "1");
  expect_reads_and_small_deletes();
}

TEST_F(FullOwners, StoreARemovalWithinTheirSpareSpace) {
  fill_others({2400, 2400});
  owners.wait(seconds(5));
  owners.write(0, long_name, "");
  EXPECT_TRUE(owners.is_write_acknowledged());
  EXPECT_EQ(owners.read(0, long_name), "absent");
}

TEST_F(FullOwners, StoreALargeWriteIfTheyHaveFilledUpSinceItsProbe) {
  owners.holds = [](int, int, const Body& body) { return holds_alternative<StrongReply>(body); };
  owners.write(0, "c", Bytes(2000, 'v'));
  fill_others({0, 5000});
  owners.holds = nullptr;
  owners.release([](int, int, const Body&) { return true; });
  EXPECT_FALSE(owners.is_write_acknowledged());
  owners.wait(seconds(5));
  EXPECT_EQ(owners.read(0, "c"), Bytes(2000, 'v'));
  expect_reads_and_small_deletes();
}

TEST_F(FullOwners, StoreAnUnprobedWriteEvenAtTheirFloorOnceItOnlyBlocks) {
  fill_others({0, 0});
  owners.write(0, "c", Bytes(300, 'v'));
  ASSERT_GT(owners.record_of(0, {}).size(), 300U);
  ASSERT_LT(owners.record_of(0, {}).size(), 600U);
  EXPECT_FALSE(owners.is_write_acknowledged());
  owners.wait(seconds(5));
  expect_reads_and_small_deletes();
}

TEST_F(FullOwners, ThatAreAMinorityRefuseNoLargeWrite) {
  owners.fill_disk(1, {0, 0});
  owners.write(0, "c", Bytes(2000, 'v'));
  EXPECT_TRUE(owners.is_write_acknowledged());
  EXPECT_NE(owners.record_of(1, {}), owners.record_of(0, {}));
}

TEST_F(FullOwners, RefuseALargeWriteBeforeTheyAreKnownToBeFull) {
  fill_others({0, 5000});
  owners.write(0, "c", Bytes(2000, 'v'));
  EXPECT_TRUE(owners.is_refused_for_space());
  EXPECT_EQ(owners.read(0, "c"), "absent");
  expect_reads_and_small_deletes();
}

TEST_F(FullOwners, LeaveAWriteInDoubtThatTimesOutDuringItsProbe) {
  owners.holds = [](int, int, const Body& body) { return holds_alternative<StrongReply>(body); };
  owners.write(0, "c", Bytes(2000, 'v'));
  owners.wait(milliseconds(2100));
  EXPECT_TRUE(owners.is_in_doubt());
}

}  // namespace
}  // namespace dynakv::testing
