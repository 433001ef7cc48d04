// Scans of small records do not read the large ones beside them, and miss nothing.
#include "dynakv/adapters/rocksdb/reads/rocksdb_large_records.h"

#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "dynakv/adapters/rocksdb/rocksdb_compat.h"
#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/base/random.h"
#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"

namespace dynakv {
namespace {

/// A database with the store's options, whose tables the test arranges.
class RocksDbLargeRecords : public ::testing::Test {
 protected:
  RocksDbLargeRecords() {
    rocksdb::Options options({}, column_families({}, new_block_cache(0)).front().options);
    options.create_if_missing = options.disable_auto_compactions = true;
    options.allow_concurrent_memtable_write = false;
    options.target_file_size_base = 2 * kLargeRecordBytes;
    EXPECT_TRUE(rocksdb::DB::Open(options, directory_.path(), RocksDbOutPtr(db_)).ok());
  }

  rocksdb::DB& db() { return *db_; }
  void put(const Bytes& key, bool is_large) {
    EXPECT_TRUE(db_->Put({}, key, is_large ? large_ : "small").ok());
  }
  static std::vector<Bytes> keys_in(RocksDbCursor& cursor, RecordScan range, bool is_reversed) {
    ScanResult found(ScanLimit{1000, SIZE_MAX});
    EXPECT_TRUE(is_reversed ? cursor.scan_backward(range, {}, found)
                            : cursor.scan(range, {}, found));
    std::vector<Bytes> keys;
    for (const auto& [key, value] : found) keys.push_back(key);
    if (is_reversed) std::ranges::reverse(keys);
    return keys;
  }

 private:
  TempDirectory directory_;
  std::unique_ptr<rocksdb::DB> db_;
  Bytes large_ = Random(1).bytes(kLargeRecordBytes);
};

TEST_F(RocksDbLargeRecords, AScanBesideThemReadsNoneOfThem) {
  // In each table, keys below "m" and above it are large.
  for (const BytesView table : {"mz", "a", "y", "bx"}) {
    for (const char name : table) put(Bytes(3, name), name != 'm');
    ASSERT_TRUE(db().Flush({}).ok());
  }
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  for (const bool is_reversed : {false, true}) {
    RocksDbCursor cursor(db(), *db().DefaultColumnFamily());
    rocksdb::get_perf_context()->Reset();
    EXPECT_EQ(keys_in(cursor, {"mm", "mn"}, is_reversed), std::vector<Bytes>{"mmm"});
    EXPECT_GT(rocksdb::get_perf_context()->block_read_byte, 0U);
    EXPECT_LT(rocksdb::get_perf_context()->block_read_byte, kLargeRecordBytes);
  }
}

TEST(RocksDbStoreWithLargeRecords, ItsTablesListTheirGaps) {
  const TempDirectory directory;
  auto store = open_or_die(small_options(directory.path()));
  store->put(Space::objects, "large", Random(1).bytes(kLargeRecordBytes));
  ASSERT_TRUE(store->write_step().has_value());
  store.reset();
  store = open_or_die(small_options(directory.path()));
  ASSERT_NE(find_file(directory.path(), "", ".sst"), "");
  rocksdb::get_perf_context()->Reset();
  EXPECT_TRUE(store->scan_backward("small", "smaller", 1).value().empty());
  EXPECT_EQ(rocksdb::get_perf_context()->block_read_byte, 0U);
}

TEST_F(RocksDbLargeRecords, ScansThatShareACursorAgreeWithAModel) {
  Random random(1);
  const auto key_at = [](std::uint64_t number) { return std::to_string(100 + number); };
  std::set<Bytes> model;
  for (int round = 1; round <= 40; ++round) {
    for (int change = 0; change < 3; ++change) {
      const Bytes key = key_at(random.below(30));
      if (random.chance(2, 3)) {
        put(*model.insert(key).first, random.chance(2, 3));
      } else {
        ASSERT_TRUE(db().Delete({}, key).ok());
        model.erase(key);
      }
    }
    ASSERT_TRUE((round % 6 == 0 ? db().CompactRange({}, nullptr, nullptr) : db().Flush({})).ok());
    RocksDbCursor cursor(db(), *db().DefaultColumnFamily());
    for (int scan = 0; scan < 30; ++scan) {
      const std::uint64_t from = random.below(30);
      const Bytes first = key_at(from);
      const Bytes last = key_at(from + 1 + random.below(3));
      ASSERT_EQ(keys_in(cursor, {first, last}, random.chance(1, 3)),
                std::vector(model.lower_bound(first), model.lower_bound(last)));
    }
    ASSERT_EQ(keys_in(cursor, {}, false), std::vector(model.begin(), model.end()));
  }
}

}  // namespace
}  // namespace dynakv
