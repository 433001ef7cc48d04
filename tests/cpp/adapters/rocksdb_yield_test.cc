// Gentle compactions yield their core, but are never starved for it.
#include "dynakv/adapters/rocksdb_yield.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <atomic>
#include <memory>
#include <string>

#include "dynakv/adapters/rocksdb_compat.h"

#include "tests/cpp/adapters/rocksdb_testing.h"

namespace dynakv {
namespace {

class Yields : public ::testing::Test {
 protected:
  static constexpr Duration kBlockTime = microseconds(20);

  /// Makes so many blocks while others keep the core for so long. Returns the time that it took.
  Duration make_blocks(int count, Duration others) {
    others_ = others;
    yield_count_ = 0;
    const Instant begun = now_;
    for (int i = 0; i < count; ++i) {
      now_ = now_ + kBlockTime;
      yielder_.yield_if_due();
    }
    return now_ - begun;
  }

  Instant now_;
  Duration others_;
  int yield_count_ = 0;
  Yielder yielder_{[this] { return now_; },
                   [this] {
                     now_ = now_ + others_;
                     ++yield_count_;
                   }};
};

TEST_F(Yields, ComeAfterEachBlockWhileOthersAreBrief) {
  make_blocks(1000, kBlockTime / 2);
  EXPECT_EQ(yield_count_, 1000);
  make_blocks(10, kBlockTime * 10);
  EXPECT_EQ(yield_count_, 10) << "a burst of requests";
}

TEST_F(Yields, TakeHalfOfTheTimeAtTheMostHoweverLongNobodyWantedTheCore) {
  make_blocks(100'000, {});
  const Duration took = make_blocks(100'000, milliseconds(3));
  EXPECT_GT(took, kBlockTime * 190'000);
  EXPECT_LT(took, kBlockTime * 201'000);
}

TEST(YieldingCollectors, YieldOnlyInGentleCompactions) {
  std::atomic<bool> is_gentle = true;
  std::atomic<int> yield_count = 0;
  const TempDirectory directory;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.table_properties_collector_factories = {
      new_yielding_collectors([&] { return is_gentle.load(); }, [&] { ++yield_count; })};
  std::unique_ptr<rocksdb::DB> db;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory.path(), RocksDbOutPtr(db)).ok());
  const auto flush_a_table = [&] {
    for (int key = 0; key < 10; ++key) {
      ASSERT_TRUE(db->Put({}, std::to_string(key), std::string(5000, 'v')).ok());
    }
    ASSERT_TRUE(db->Flush({}).ok());
  };
  flush_a_table();
  flush_a_table();
  EXPECT_EQ(yield_count, 0) << "writes may wait for a flush";
  is_gentle = false;
  ASSERT_TRUE(db->CompactRange({}, nullptr, nullptr).ok());
  EXPECT_EQ(yield_count, 0);
  flush_a_table();
  is_gentle = true;
  ASSERT_TRUE(db->CompactRange({}, nullptr, nullptr).ok());
  EXPECT_GT(yield_count, 0);
}

}  // namespace
}  // namespace dynakv
