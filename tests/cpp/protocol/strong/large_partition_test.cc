// Work follows what was asked for or has changed, and not the size of the partition.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "dynakv/protocol/containers/sorted_set.h"
#include "dynakv/protocol/containers/stream.h"
#include "dynakv/protocol/strong/execution/draft.h"
#include "tests/cpp/support/strong_table.h"

namespace dynakv::strong {
namespace {

class ReadCountingStore final : public MemoryStore {
 public:
  Result<std::optional<Bytes>> get(Space space, BytesView key) override {
    read_count += space == Space::objects ? 1 : 0;
    return MemoryStore::get(space, key);
  }
  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override {
    return counted(MemoryStore::scan(space, first, last, limit));
  }
  Result<ScanResult> scan_backward(BytesView first, BytesView last, ScanLimit limit) override {
    return counted(MemoryStore::scan_backward(first, last, limit));
  }

  std::size_t read_count = 0;

 private:
  Result<ScanResult> counted(Result<ScanResult> records) {
    read_count += records->size();
    return records;
  }
};

class LargePartition : public ::testing::Test {
 protected:
  static constexpr int kCount = 10'000;

  LargePartition() {
    cluster.crash(0);
    for (const Space space : kSpaces) {
      for (const auto& [key, value] : cluster.node(0).store->written(space))
        store->put(space, key, value);
    }
    EXPECT_TRUE(store->write_step());
    cluster.node(0).store = store;
    cluster.start(0, 1);
    wait(5);
  }

  void wait(int second_count) {
    for (int i = 0; i < second_count * 50; ++i) cluster.advance(milliseconds(20));
  }
  /// The records that the store returns while the command runs.
  std::size_t reads_of(const testing::StrongTable::Command& command) {
    std::size_t count = 0;
    table.run([&](KeyTable& keys) {
      const std::size_t before = store->read_count;
      command(keys);
      count = store->read_count - before;
    });
    return count;
  }
  static SortedSet board(KeyTable& keys) {
    return SortedSet(keys.container("z", DataType::sorted_set));
  }
  static void fill_board(KeyTable& keys) {
    for (int i = 0; i < kCount; ++i) ASSERT_TRUE(board(keys).set(std::to_string(i), i));
  }
  static void put_keys(KeyTable& keys) {
    for (int i = 0; i < kCount; ++i)
      ASSERT_TRUE(keys.apply(std::to_string(i), {StepKind::put, {}, "v"}));
  }
  /// Delivers a command's request, but fires no timer that would resume it.
  OperationId begin_long_command() {
    table.run([](KeyTable&) {});
    const OperationId id = table.begin([this](KeyTable& keys) {
      const std::shared_ptr<int> held(run_count, run_count.get());
      ++*held;
      put_keys(keys);
    });
    while (!cluster.queue.empty()) cluster.deliver_next();
    EXPECT_TRUE(is_suspended());
    return id;
  }
  bool is_suspended() const { return run_count.use_count() > 1; }

  std::shared_ptr<int> run_count = std::make_shared<int>();
  std::shared_ptr<ReadCountingStore> store = std::make_shared<ReadCountingStore>();
  testing::StrongTable table;
  testing::CoreCluster& cluster = table.cluster;
};

TEST_F(LargePartition, RanksReadAboutOneBlockAlsoAfterWrites) {
  table.run(fill_board);
  table.run([](KeyTable& keys) { EXPECT_EQ(board(keys).rank("9000", false), 9000U); });
  table.run([](KeyTable& keys) { EXPECT_TRUE(board(keys).set("17", 1e6)); });
  EXPECT_LT(reads_of([](KeyTable& keys) { EXPECT_EQ(board(keys).rank("5000", false), 4999U); }),
            300U);
}

TEST_F(LargePartition, ATrimOfASortedSetCostsTheSmallerPart) {
  table.run(fill_board);
  EXPECT_LT(reads_of([](KeyTable& keys) { EXPECT_EQ(board(keys).erase_ranks(0, 5), 5U); }), 300U);
  EXPECT_LT(reads_of([](KeyTable& keys) {
              EXPECT_EQ(board(keys).erase(ScoreRange{10, 9989}), 9980U);
            }),
            300U);
  table.run([](KeyTable& keys) { EXPECT_EQ(board(keys).rank("9999", false), 14U); });
}

TEST_F(LargePartition, ATrimOfAStreamCostsTheSmallerPart) {
  const auto log = [](KeyTable& keys) { return Stream(keys.container("s", DataType::stream)); };
  table.run([&](KeyTable& keys) {
    for (std::uint64_t i = 1; i <= kCount; ++i) log(keys).add({i, 0}, "entry");
  });
  EXPECT_LT(reads_of([&](KeyTable& keys) { EXPECT_EQ(log(keys).trim({}, 9990), 9990U); }), 300U);
  table.run([&](KeyTable& keys) { EXPECT_EQ(log(keys).size(), 10U); });
}

TEST_F(LargePartition, ScansSkipKnownTombstonesAndFindNewKeysAmongThem) {
  table.run(put_keys);
  table.run([](KeyTable& keys) {
    for (int i = 0; i < kCount; ++i) ASSERT_TRUE(keys.apply(std::to_string(i), {StepKind::clear}));
  });
  Bytes found;
  const auto list = [&found](KeyTable& keys) {
    for (const bool is_reversed : {false, true}) {
      keys.scan({{}, {}, is_reversed}, SIZE_MAX,
                [&found](BytesView key, DataType) { return !found.append(key).empty(); });
    }
  };
  EXPECT_GT(reads_of(list), kCount / 2U);
  table.run([](KeyTable& keys) { EXPECT_TRUE(keys.apply("55", {StepKind::put, {}, "v"})); });
  EXPECT_LT(reads_of(list), 100U);
  EXPECT_EQ(found, "5555");
}

TEST_F(LargePartition, ExpiryAndReapingReadOnlyWhatIsDue) {
  table.run(put_keys);
  wait(30);
  store->read_count = 0;
  table.run([](KeyTable& keys) {
    EXPECT_TRUE(keys.apply("1", {StepKind::clear}));
    EXPECT_TRUE(keys.apply("2", {.kind = StepKind::expire_in, .number = 3000}));
  });
  wait(60);
  EXPECT_EQ(cluster.counter(0, "tombstones_reaped"), 2U);
  EXPECT_LT(store->read_count, 200U);
}

TEST_F(LargePartition, OtherBucketsAreServedDuringALongCommand) {
  const OperationId command = begin_long_command();
  const OperationId get = cluster.begin_get(0, "other");
  while (!cluster.queue.empty()) cluster.deliver_next();
  EXPECT_TRUE(cluster.replies.contains(get) && is_suspended());
  EXPECT_EQ(testing::CoreCluster::error_of(cluster.finish(command)), std::nullopt);
  EXPECT_EQ(*run_count, 1);
  EXPECT_EQ(table.live_records(kKeyTag), std::size_t{kCount});
}

TEST_F(LargePartition, ASuspendedCommandIsUnwoundWithItsNode) {
  begin_long_command();
  cluster.crash(0);
  EXPECT_FALSE(is_suspended());
  EXPECT_EQ(table.live_records(kKeyTag), 0U);
}

TEST_F(LargePartition, ASuspendedCommandEndsAtItsDeadline) {
  begin_long_command();
  cluster.advance(seconds(60));
  EXPECT_FALSE(is_suspended());
  EXPECT_EQ(table.live_records(kKeyTag), 0U);
}

TEST(Snapshots, OutliveABallotUnlessAnotherNodeHasProposed) {
  const PartitionName partition{"s", "p"};
  Snapshots snapshots(1000);
  snapshots.open(partition, kBallotStep + 1, {});
  snapshots.note_head(partition, kBallotStep + 2);
  snapshots.note_draft(partition, 2 * kBallotStep, kBallotStep + 2);
  EXPECT_FALSE(snapshots.empty());
  snapshots.note_draft(partition, 4 * kBallotStep, 3 * kBallotStep + 1);
  EXPECT_TRUE(snapshots.empty());
}

TEST(Snapshots, OutliveTheLastStampOfTheirBallot) {
  // A proposal reserves a stamp for each operation that it could take.
  testing::StrongTable table({.batch_size_max = kBallotStep - 8});
  const auto put = [&table](BytesView value) {
    table.run([=](KeyTable& keys) { EXPECT_TRUE(keys.apply("k", {StepKind::put, {}, value})); });
  };
  put("old");
  Stamp snapshot = 0;
  table.run(
      [&](KeyTable& keys) { snapshot = dynamic_cast<Draft&>(keys.records()).open_snapshot(); });
  for (int i = 0; i < 10; ++i) put("new");
  table.run([&](KeyTable& keys) {
    auto& draft = dynamic_cast<Draft&>(keys.records());
    EXPECT_GT(draft.ballot(), snapshot);
    ASSERT_TRUE(draft.read_as_of(snapshot));
    EXPECT_EQ(plain_bytes(draft.get("kk")), "old");
    draft.read_present();
  });
}

}  // namespace
}  // namespace dynakv::strong
