// Objects that are looked up or fetched together: what the disk is asked, and what is answered.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <rocksdb/file_system.h>
#include <sys/uio.h>
#include <unistd.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/adapters/rocksdb/reads/rocksdb_large_records.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_page_cache.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_system_table.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_table_env.h"
#include "dynakv/base/random.h"
#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"

namespace dynakv {
namespace {

/// What the test's own thread has done with tables: 'r' for each read, 'p' for each prefetch.
thread_local std::string table_calls;

class WatchedTable final : public rocksdb::RandomAccessFileWrapper {
 public:
  WatchedTable(std::unique_ptr<rocksdb::RandomAccessFile> file, const bool& can_prefetch)
      : RandomAccessFileWrapper(file.get()), file_(std::move(file)), can_prefetch_(can_prefetch) {}

  rocksdb::Status Read(std::uint64_t offset, std::size_t bytes, rocksdb::Slice* result,
                       char* scratch) const override {
    table_calls += 'r';
    return file_->Read(offset, bytes, result, scratch);
  }
  rocksdb::Status MultiRead(rocksdb::ReadRequest* reads, std::size_t count) override {
    return RandomAccessFile::MultiRead(reads, count);
  }
  rocksdb::Status Prefetch(std::uint64_t, std::size_t) override {
    if (!can_prefetch_) return rocksdb::Status::NotSupported();
    table_calls += 'p';
    return rocksdb::Status::OK();
  }

 private:
  const std::unique_ptr<rocksdb::RandomAccessFile> file_;
  const bool& can_prefetch_;
};

class WatchedTablesEnv final : public rocksdb::EnvWrapper {
 public:
  WatchedTablesEnv() : EnvWrapper(rocksdb::Env::Default()) {}

  const char* Name() const override { return "WatchedTablesEnv"; }
  rocksdb::Status NewRandomAccessFile(const std::string& name,
                                      std::unique_ptr<rocksdb::RandomAccessFile>* file,
                                      const rocksdb::EnvOptions& options) override {
    rocksdb::Status status = EnvWrapper::NewRandomAccessFile(name, file, options);
    if (status.ok()) *file = std::make_unique<WatchedTable>(std::move(*file), can_prefetch);
    return status;
  }

  bool can_prefetch = true;
};

/// The keys "100" to "299" are in a table, some twenty in each block, and in no cache.
class ObjectsTogether : public testing::Test {
 protected:
  using Keys = std::vector<Bytes>;

  ObjectsTogether() = default;
  explicit ObjectsTogether(const std::string& parent) : directory_(parent) {}

  void SetUp() override {
    options_.env = &env_;
    options_.block_cache_bytes = 64 << 10;
    store_ = open_or_die(options_);
    for (int i = 100; i < 300; ++i) put(std::to_string(i));
    ASSERT_TRUE(store_->write_step());
    ASSERT_TRUE(store_->flush());
    store_.reset();
    store_ = open_or_die(options_);
    table_calls.clear();
  }
  void put(const Bytes& key, std::size_t bytes = 200) {
    store_->put(Space::objects, key, model_[key] = random_.bytes(bytes));
  }
  bool reads_rightly(const Bytes& key) {
    const auto read = store_->get(Space::objects, key);
    return read && *read == (model_.contains(key) ? std::optional(model_[key]) : std::nullopt);
  }

  Random random_{1};
  std::map<Bytes, Bytes> model_;
  TempDirectory directory_;
  WatchedTablesEnv env_;
  RocksDbOptions options_ = small_options(directory_.path());
  std::unique_ptr<RocksDbStore> store_;
};

TEST_F(ObjectsTogether, TheDiskIsAskedForAllBeforeOneIsWaitedFor) {
  const Keys keys{"100", "150", "absent", "200", "250"};
  EXPECT_EQ(store_->fetch(keys), 4 * 200u);
  for (const Bytes& key : keys) EXPECT_TRUE(!store_->is_slow(key) && reads_rightly(key)) << key;
  EXPECT_EQ(table_calls, "ppprrrr");
}

TEST_F(ObjectsTogether, ScansDoNotKeepReadingLargeRecordsBesideTheirRange) {
  options_.block_cache_bytes = 4 << 20;
  store_.reset();
  store_ = open_or_die(options_);
  for (const char* key : {"0", "3"}) put(key, 1 << 20);
  ASSERT_TRUE(store_->write_step());
  ASSERT_TRUE(store_->flush());
  for (const bool is_backward : {false, true}) {
    for (int time = 0; time < 2; ++time) {
      table_calls.clear();
      const auto found = is_backward ? store_->scan_backward("150", "160", {100, 1 << 20})
                                     : store_->scan(Space::objects, "150", "160", {100, 1 << 20});
      EXPECT_EQ(found.value().size(), 10U);
    }
    EXPECT_EQ(table_calls, "") << is_backward;
  }
}

TEST_F(ObjectsTogether, WithoutPrefetchesTheyAreReadOneByOne) {
  env_.can_prefetch = false;
  const Keys keys{"100", "150", "200"};
  store_->fetch(keys);
  for (const Bytes& key : keys) EXPECT_TRUE(!store_->is_slow(key) && reads_rightly(key)) << key;
  EXPECT_EQ(table_calls, "rrr");
}

TEST_F(ObjectsTogether, LookupsLeaveTheDiskAloneAndSayWhatIsThere) {
  ASSERT_TRUE(reads_rightly("100"));  // brings its block into the cache
  put("young");
  ASSERT_TRUE(store_->write_step());
  table_calls.clear();
  for (const Bytes& key : Keys{"young", "101", "absent", "101"}) {
    EXPECT_TRUE(!store_->is_slow(key) && reads_rightly(key)) << key;
  }
  EXPECT_TRUE(store_->is_slow("200"));
  EXPECT_EQ(table_calls, "");
  EXPECT_TRUE(reads_rightly("201")) << "who does not ask waits";
  EXPECT_FALSE(store_->is_slow("200")) << "that has brought its block";
}

TEST_F(ObjectsTogether, I20WhatCannotBeReadIsNotTakenForAbsent) {
  const std::string table = find_file(directory_.path(), "", ".sst");
  write_file(table, Bytes(read_file(table).size(), '\0'));
  const Keys keys{"100", "101", "200"};
  store_->fetch(keys);
  for (const Bytes& key : keys) {
    const auto read = store_->get(Space::objects, key);
    EXPECT_TRUE(!read && read.error().code == ErrorCode::corruption) << key;
  }
}

TEST(RocksDbBlockCache, MayHaveAnySize) {
  for (const std::size_t bytes : {0u, 1u, 4095u, 4096u, 5000u, 20'000u}) {
    const TempDirectory directory;
    const auto store =
        RocksDbStore::open({.directory = directory.path(), .block_cache_bytes = bytes}).value();
    const auto value_at = [](std::size_t i) { return Bytes(i * i, 'v'); };
    for (std::size_t i = 0; i < 200; ++i)
      store->put(Space::objects, std::to_string(i), value_at(i));
    ASSERT_TRUE(store->write_step() && store->flush());
    for (std::size_t i = 0; i < 200; ++i) {
      ASSERT_EQ(store->get(Space::objects, std::to_string(i)).value(), value_at(i)) << bytes;
    }
  }
}

// Keys repeat and change, and are in steps, memtables, cached blocks and tables of several levels.
TEST_F(ObjectsTogether, NoAnswerChangesWhereverTheObjectsAre) {
  const auto key = [&] { return std::to_string(90 + random_.below(300)); };
  for (int step = 0; step < 1500; ++step) {
    Keys keys(1 + random_.below(50));
    std::ranges::generate(keys, key);
    if (random_.chance(1, 4)) store_->fetch(keys);
    for (const Bytes& each : keys) {
      if (random_.chance(1, 10)) put(key(), random_.below(400));
      if (const Bytes gone = key(); random_.chance(1, 30) && model_.erase(gone) > 0) {
        store_->erase(Space::objects, gone);
      }
      ASSERT_TRUE(random_.chance(9, 10) || store_->write_step());
      if (random_.chance(1, 2)) (void)store_->is_slow(each);
      ASSERT_TRUE(reads_rightly(each)) << "step " << step << ", key " << each;
    }
    ASSERT_TRUE(random_.chance(39, 40) || store_->flush());
  }
}

/// Not all file systems can do that.
bool can_read_without_waiting(const std::string& path) {
  char byte = 0;
  const iovec room{&byte, 1};
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const bool can = ::preadv2(file, &room, 1, 0, RWF_NOWAIT) == 1;
  ::close(file);
  return can;
}

TEST(ReadsWithoutWaiting, TakeWhatTheSystemHasInItsCache) {
  const TempDirectory directory(TempDirectory::on_disk());
  const std::string path = directory.path() + "/1.sst";
  write_file(path, "0123456789");
  const RocksDbTableEnv env(*rocksdb::Env::Default());
  std::unique_ptr<rocksdb::FSRandomAccessFile> table;
  ASSERT_TRUE(env.GetFileSystem()->NewRandomAccessFile(path, {}, &table, nullptr).ok());
  const auto read = [&](std::size_t bytes) {
    char room[20];
    rocksdb::Slice result;
    ReadsWithoutWaiting reads;
    const rocksdb::Status status = table->Read(3, bytes, {}, &result, room, nullptr);
    EXPECT_EQ(status.IsTryAgain(), reads.has_put_off_any());
    return result.ToString();
  };
  EXPECT_EQ(read(4), can_read_without_waiting(path) ? "3456" : "");
  EXPECT_EQ(read(20), "") << "a part is not taken for all";
}

/// The same on the system's own files. They are on disk, because tmpfs can lack RWF_NOWAIT.
class ObjectsInThePageCache : public ObjectsTogether {
 protected:
  ObjectsInThePageCache() : ObjectsTogether(TempDirectory::on_disk()) {}

  void SetUp() override {
    store_ = open_or_die(options_);
    if (!can_read_without_waiting(directory_.path() + "/CURRENT")) GTEST_SKIP() << "no RWF_NOWAIT";
  }
  void flush() { ASSERT_TRUE(store_->write_step() && store_->flush()); }
};

TEST_F(ObjectsInThePageCache, AreReadOnceAndAtOnceUnlessTheirBlockIsLarge) {
  put("a", PageCacheReader::kBlockBytes - 1000);
  put("b", PageCacheReader::kBlockBytes);
  // These two share a block, which is small on disk.
  put("c");
  store_->put(Space::objects, "d", model_["d"] = Bytes(kLargeRecordBytes - 1, '\0'));
  flush();
  EXPECT_TRUE(!store_->is_slow("a") && reads_rightly("a"));
  for (const char* key : {"b", "c", "d"}) EXPECT_TRUE(store_->is_slow(key)) << key;
  for (const char* key : {"b", "c", "d"}) EXPECT_TRUE(reads_rightly(key)) << key;
  EXPECT_EQ(store_->gauges().at("store_page_cache_reads"), 1U);
}

TEST_F(ObjectsInThePageCache, AreReadUpToALimitInEachStep) {
  constexpr std::size_t kBytes = 60'000;
  for (int i = 0; i < 100; ++i) put(std::to_string(i), kBytes);
  flush();
  std::size_t count = 0;
  while (count < 100 && !store_->is_slow(std::to_string(count))) ++count;
  EXPECT_EQ(count, PageCacheReader::kStepBytes / kBytes + 1);
  ASSERT_TRUE(store_->write_step());
  EXPECT_FALSE(store_->is_slow(std::to_string(count)));
}

TEST_F(ObjectsInThePageCache, I20AreNotTakenForAbsentIfCorrupt) {
  put("k");
  flush();
  const std::string table = find_file(directory_.path(), "", ".sst");
  for (const char filler : {'\0', '\xff', '\4'}) {
    write_file(table, Bytes(read_file(table).size(), filler));
    (void)store_->is_slow("k");
    const auto read = store_->get(Space::objects, "k");
    EXPECT_TRUE(!read && read.error().code == ErrorCode::corruption);
  }
}

TEST(PageCacheReader, SeldomTriesWhileItOnlyMisses) {
  PageCacheReader reader;
  std::string block(100, ' ');
  int attempts = 0;
  for (int lookup = 0; lookup < 6400; ++lookup) {
    if (reader.is_ready()) {
      ++attempts;
      EXPECT_FALSE(reader.read(nullptr, 0, block));
    } else {
      reader.note_skipped();
    }
  }
  EXPECT_NEAR(attempts, 105, 5);
}

TEST(RocksDbSystemTable, ReadsUpToItsEndAndSaysWhatFails) {
  const TempDirectory directory;
  const std::string path = directory.path() + "/1.sst";
  EXPECT_EQ(RocksDbSystemTable::open(path), nullptr);
  write_file(path, "0123456789");
  char room[20];
  rocksdb::Slice result;
  EXPECT_TRUE(RocksDbSystemTable::open(path)->Read(7, 20, &result, room).ok());
  EXPECT_EQ(result.ToString(), "789");
  EXPECT_TRUE(RocksDbSystemTable::open(directory.path())->Read(0, 1, &result, room).IsIOError());
}

}  // namespace
}  // namespace dynakv
