// Compactions make way for clients, but never so much that clients' writes wait for them.
#include "dynakv/adapters/rocksdb/space/rocksdb_pace.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <list>

#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"
#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

constexpr std::int64_t kRate = 1'000'000;
/// Bytes a second that are written.
constexpr std::size_t kLittle = kRate / RocksDbPace::kLittleShare * 9 / 10;
constexpr std::size_t kMuch = kRate / RocksDbPace::kLittleShare * 11 / 10;

class Pace : public ::testing::Test {
 protected:
  /// How many times the bytes of a background thread count against the rate.
  std::int64_t weight_of(rocksdb::Env::IOPriority priority = rocksdb::Env::IO_LOW) {
    const std::int64_t before = pace_.GetTotalRequests(rocksdb::Env::IO_TOTAL);
    pace_.Request(1, priority, nullptr);
    return pace_.GetTotalRequests(rocksdb::Env::IO_TOTAL) - before;
  }
  /// Clients write so many bytes a second, for so long.
  void write(std::size_t rate, Duration span) {
    for (const Instant end = now_ + span; now_ < end;) {
      now_ = now_ + milliseconds(10);
      pace_.note_written(rate / 100);
      pace_.note_busy(now_, true);
    }
  }

  RocksDbPace pace_{kRate};
  Instant now_ = Instant{} + seconds(100);
};

TEST_F(Pace, OnlyCompactionsMakeWay) {
  for (const std::size_t rate : {kMuch, kLittle}) {
    write(rate, seconds(30));
    EXPECT_GT(weight_of(rocksdb::Env::IO_LOW), 0);
    EXPECT_EQ(weight_of(rocksdb::Env::IO_HIGH), 0) << "a flush";
    EXPECT_EQ(weight_of(rocksdb::Env::IO_USER), 0) << "a compaction that writes wait for";
  }
}

TEST_F(Pace, OnlyWhileClientsUseTheNode) {
  pace_.note_busy(now_, false);
  EXPECT_EQ(weight_of(), 0);
  EXPECT_FALSE(pace_.is_gentle());
  pace_.note_busy(now_, true);
  EXPECT_GT(weight_of(), 0);
  pace_.release();
  EXPECT_EQ(weight_of(), 0);
  EXPECT_FALSE(pace_.is_gentle());
}

TEST_F(Pace, NotWhenTheyFallBehindWhatComesIn) {
  write(kMuch, seconds(30));
  pace_.note_young_tables(RocksDbPace::kYoungTablesMax);
  EXPECT_EQ(weight_of(), 0);
  pace_.note_young_tables(RocksDbPace::kYoungTablesMax - 1);
  EXPECT_EQ(weight_of(), 1);
  EXPECT_FALSE(pace_.is_gentle());
}

TEST_F(Pace, TheyAreGentleSoonAfterAHeavyLoadHoweverLongItWas) {
  pace_.note_young_tables(RocksDbPace::kYoungTablesMax);
  write(kRate, seconds(600));
  write(0, milliseconds(900));
  EXPECT_FALSE(pace_.is_gentle()) << "a pause of the load";
  write(0, milliseconds(200));
  EXPECT_TRUE(pace_.is_gentle());
  EXPECT_EQ(weight_of(), RocksDbPace::kGentleShare);
}

TEST_F(Pace, AHeavyLoadEndsThatAtOnceHoweverLongItWasQuiet) {
  write(kLittle, seconds(600));
  EXPECT_TRUE(pace_.is_gentle());
  write(kRate, milliseconds(30));
  EXPECT_FALSE(pace_.is_gentle());
}

class StorePace : public ::testing::Test {
 protected:
  static constexpr std::size_t kTableBytes = 128 << 10;

  /// Each step fills a memtable.
  void write(int steps) {
    for (int step = 0; step < steps; ++step) {
      store_->put(Space::objects, "key" + std::to_string(step), Bytes(kTableBytes, 'v'));
      ASSERT_TRUE(store_->write_step());
      store_->note_busy(now_ = now_ + seconds(2), true);
    }
  }
  int table_count() const {
    int count = 0;
    for (const auto& file : std::filesystem::directory_iterator(path_)) {
      count += file.path().extension() == ".sst" ? 1 : 0;
    }
    return count;
  }

  Instant now_;
  TempDirectory directory_;
  const std::string path_ = directory_.path() + "/store";
  /// At this rate, one compaction would take minutes.
  std::unique_ptr<RocksDbStore> open() const {
    return RocksDbStore::open({.directory = path_,
                               .memtable_bytes = kTableBytes / 2,
                               .compaction_rate_max = 4096,
                               .reserve_bytes = 0})
        .value();
  }
  std::unique_ptr<RocksDbStore> store_ = open();
};

TEST_F(StorePace, WritesDoNotWaitForCompactions) { write(32); }

TEST_F(StorePace, CompactionsThatAreBehindCatchUp) {
  // The first four are merged at once. With 20, RocksDB itself would say that writes wait.
  for (int table = 0; table < RocksDbPace::kYoungTablesMax + 5; ++table) {
    write(1);
    ASSERT_TRUE(store_->flush());
  }
  EXPECT_TRUE(wait_until([&] { return table_count() < RocksDbPace::kYoungTablesMax; }));
}

TEST_F(StorePace, TheStoreMayCloseWhileTablesAreWritten) {
  for (int round = 0; round < 20; ++round) {
    write(2);
    store_.reset();
    store_ = open();
  }
}

TEST(RocksDbStore, FlushesLargeObjectsAfterHalfAMemtable) {
  constexpr std::size_t kMemtableBytes = 8u << 20;
  const TempDirectory directory;
  const auto store =
      RocksDbStore::open({.directory = directory.path(), .memtable_bytes = kMemtableBytes}).value();
  // A new memtable has a new log at once; its table comes later.
  const auto newest_log = [&] { return find_files(directory.path(), "", ".log").back(); };
  const auto write = [&](std::size_t bytes, std::size_t value_bytes) {
    for (std::size_t i = 0; i < bytes / value_bytes; ++i) {
      store->put(Space::objects, std::to_string(i), Bytes(value_bytes, 'v'));
    }
    ASSERT_TRUE(store->write_step());
  };
  const std::string first_log = newest_log();
  write(kMemtableBytes / 2 + 1000, 500);
  EXPECT_EQ(newest_log(), first_log);
  ASSERT_TRUE(store->flush());
  const std::string second_log = newest_log();
  write(kMemtableBytes / 2 - 4096, 4096);
  EXPECT_EQ(newest_log(), second_log);
  write(4096, 4096);
  const std::string third_log = newest_log();
  EXPECT_NE(third_log, second_log);
  write(4096, 4096);
  EXPECT_EQ(newest_log(), third_log);
}

// All shards of a large machine used to share one thread of each kind.
TEST(RocksDbThreads, GrowWithTheOpenDatabasesUpToHalfOfTheCores) {
  rocksdb::Env& env = *rocksdb::Env::Default();
  const auto kinds = {rocksdb::Env::Priority::LOW, rocksdb::Env::Priority::HIGH};
  const int before = std::max(1, env.GetBackgroundThreads(rocksdb::Env::Priority::LOW));
  const auto cores = static_cast<unsigned>(2 * (before + 2));
  for (unsigned i = 0; i < cores; ++i) const RocksDbThreads one_at_a_time(cores);
  for (const auto kind : kinds) EXPECT_EQ(env.GetBackgroundThreads(kind), before);
  std::list<RocksDbThreads> together;
  for (unsigned i = 0; i < cores; ++i) together.emplace_back(cores);
  for (const auto kind : kinds) EXPECT_EQ(env.GetBackgroundThreads(kind), before + 2);
}

}  // namespace
}  // namespace dynakv
