// What the upkeep does about snapshots, quotas, unreadable blocks and removed files.
#include <gtest/gtest.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "dynakv/base/random.h"
#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"
#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

/// Fails the reads of a table's first block with an error of the system.
class BadBlockEnv final : public rocksdb::EnvWrapper {
 public:
  BadBlockEnv() : EnvWrapper(rocksdb::Env::Default()) {}

  const char* Name() const override { return "BadBlockEnv"; }
  rocksdb::Status NewRandomAccessFile(const std::string& name,
                                      std::unique_ptr<rocksdb::RandomAccessFile>* file,
                                      const rocksdb::EnvOptions& options) override {
    rocksdb::Status status = EnvWrapper::NewRandomAccessFile(name, file, options);
    if (status.ok() && name == path) *file = std::make_unique<BadFile>(std::move(*file), *this);
    return status;
  }
  /// RocksDB rests a second after a failed compaction.
  void SleepForMicroseconds(int) override {}

  std::string path;
  int error = EIO;
  std::atomic<std::int64_t> failures_left{0};

 private:
  class BadFile final : public rocksdb::RandomAccessFile {
   public:
    BadFile(std::unique_ptr<rocksdb::RandomAccessFile> file, BadBlockEnv& env)
        : file_(std::move(file)), env_(env) {}
    rocksdb::Status Read(std::uint64_t offset, std::size_t bytes, rocksdb::Slice* result,
                         char* scratch) const override {
      if (offset != 0 || env_.failures_left-- <= 0) {
        return file_->Read(offset, bytes, result, scratch);
      }
      return rocksdb::Status::IOError(env_.path, std::generic_category().message(env_.error));
    }

   private:
    std::unique_ptr<rocksdb::RandomAccessFile> file_;
    BadBlockEnv& env_;
  };
};

class RocksDbUpkeepTest : public testing::Test {
 protected:
  static constexpr int kCount = 600;
  static constexpr std::size_t kValueBytes = 10'000;

  void open() {
    store_.reset();
    RocksDbOptions options = small_options(database());
    options.memtable_bytes = 16 << 20;
    options.block_cache_bytes = 0;
    options.env = &env_;
    options.platform = &platform_;
    store_ = open_or_die(options);
  }
  void SetUp() override { open(); }

  std::string database() const { return directory_.path() + "/db"; }
  std::string snapshot() const { return directory_.path() + "/snapshot"; }
  static Bytes key_of(int i) { return std::to_string(1000 + i); }
  static Bytes value_of(int i) { return Random(static_cast<std::uint64_t>(i)).bytes(kValueBytes); }
  Status put(int i) {
    store_->put(Space::objects, key_of(i), value_of(i));
    return store_->write_step();
  }
  void fill() {
    for (int i = 0; i < kCount; ++i) ASSERT_TRUE(put(i));
    ASSERT_TRUE(store_->flush());
  }
  void erase_half() {
    for (int i = 0; i < kCount; i += 2) store_->erase(Space::objects, key_of(i));
    ASSERT_TRUE(store_->write_step());
    store_->note_live_bytes({.objects = {kCount / 2, kCount / 2 * (kValueBytes + 4)}});
  }
  void pass(Duration time) {
    for (const Instant end = platform_.now() + time; platform_.now() < end;) platform_.tick();
  }
  std::uint64_t gauge(const char* name) { return store_->gauges().at(name); }
  bool ticks_until(const std::function<bool()>& is_done) {
    return wait_until([&] {
      platform_.tick();
      return is_done();
    });
  }
  bool is_reclaimed() {
    return gauge("store_reclaims") > 0 && gauge("store_reclaiming") == 0 &&
           gauge("store_reclaimable_bytes") < kCount * kValueBytes / 10;
  }

  TempDirectory directory_;
  BadBlockEnv env_;
  SteppedPlatform platform_;
  std::unique_ptr<RocksDbStore> store_;
};

TEST_F(RocksDbUpkeepTest, GarbageInASnapshotIsReclaimedOnlyOnceThatIsGone) {
  fill();
  ASSERT_TRUE(store_->save_copy(snapshot()));
  erase_half();
  pass(seconds(30));
  EXPECT_EQ(gauge("store_reclaims"), 0U);
  std::filesystem::remove_all(snapshot());
  EXPECT_TRUE(ticks_until([&] { return is_reclaimed(); }));
}

TEST_F(RocksDbUpkeepTest, ASmallSnapshotDoesNotKeepLaterGarbage) {
  ASSERT_TRUE(put(1));
  ASSERT_TRUE(store_->save_copy(snapshot()));
  fill();
  erase_half();
  EXPECT_TRUE(ticks_until([&] { return is_reclaimed(); }));
}

TEST_F(RocksDbUpkeepTest, ARequestedPassBesideASnapshotRunsOnlyIfItsCopyFits) {
  fill();
  ASSERT_TRUE(store_->save_copy(snapshot()));
  erase_half();
  pass(seconds(5));
  std::uint64_t request_count = 0;
  for (const bool fits : {false, true}) {
    const std::uint64_t copy_bytes = kCount / 2 * kValueBytes;
    platform_.free_bytes = gauge("disk_reserve_bytes") + (fits ? 2 * copy_bytes : copy_bytes / 2);
    store_->reclaim_space();
    ++request_count;
    ASSERT_TRUE(
        ticks_until([&] { return gauge("store_reclaim_requests_ended") == request_count; }));
    EXPECT_EQ(gauge("store_reclaim_lacked_space"), fits ? 0U : 1U);
    EXPECT_EQ(gauge("store_reclaims"), fits ? 1U : 0U);
  }
}

TEST_F(RocksDbUpkeepTest, TheDiskIsFullWhileAQuotaRefusesTheBallast) {
  platform_.is_at_quota = true;
  fill();
  pass(seconds(1));
  EXPECT_EQ(store_->condition(), StoreCondition::disk_full);
  erase_half();
  platform_.is_at_quota = false;
  pass(seconds(3));
  EXPECT_EQ(store_->condition(), StoreCondition::healthy);
}

TEST_F(RocksDbUpkeepTest, AProbedObjectIsReadWholeFromAnyOfManyTables) {
  platform_.total_bytes = 128 << 20;  // for tables of 1 MiB
  open();
  for (int i = 0; i < 4 * kCount; ++i) ASSERT_TRUE(put(i));
  store_->reclaim_space();
  ASSERT_TRUE(ticks_until([&] { return gauge("store_reclaim_requests_ended") == 1; }));
  ASSERT_GT(find_files(database(), "", ".sst").size(), 16U);
  open();
  for (int i = 0; i < 4 * kCount; ++i) {
    EXPECT_TRUE(store_->is_slow(key_of(i)));
    ASSERT_EQ(store_->get(Space::objects, key_of(i)).value(), value_of(i));
  }
}

class RocksDbBadBlock : public RocksDbUpkeepTest, public testing::WithParamInterface<int> {
 protected:
  void SetUp() override {
    open();
    fill();
    env_.path = find_file(database(), "", ".sst");
    env_.error = GetParam();
    open();
  }
};

TEST_P(RocksDbBadBlock, ThatFailsOnceIsReadAgain) {
  env_.failures_left = 1;
  EXPECT_EQ(store_->get(Space::objects, key_of(0)).value(), value_of(0));
  EXPECT_LT(env_.failures_left, 1);
  EXPECT_TRUE(store_->corrupt_files().empty());
}

TEST_P(RocksDbBadBlock, IsCorruptionThatNoCompactionMakesFatal) {
  env_.failures_left = INT64_MAX;
  EXPECT_EQ(store_->get(Space::objects, key_of(0)).error().code, ErrorCode::corruption);
  EXPECT_EQ(store_->get(Space::objects, key_of(kCount - 1)).value(), value_of(kCount - 1));
  ASSERT_TRUE(put(1));
  store_->reclaim_space();
  ASSERT_TRUE(ticks_until([&] { return gauge("store_reclaim_failed") == 1; }));
  EXPECT_EQ(store_->corrupt_files(),
            std::vector{std::filesystem::path(env_.path).filename().string()});
  EXPECT_TRUE(put(0));
  EXPECT_EQ(store_->get(Space::objects, key_of(0)).value(), value_of(0));
}

INSTANTIATE_TEST_SUITE_P(With, RocksDbBadBlock, testing::Values(EIO, EBADMSG, EUCLEAN));

TEST_F(RocksDbUpkeepTest, NothingIsAcknowledgedOnceAVitalFileIsGone) {
  namespace fs = std::filesystem;
  const auto remove = [this](const char* begin, const char* end) {
    return [=, this] { fs::remove(find_file(database(), begin, end)); };
  };
  const std::vector<std::function<void()>> losses{
      [&] { fs::remove_all(database()); },
      [&] { fs::rename(database(), directory_.path() + "/moved"); },
      [&] {
        fs::rename(database(), directory_.path() + "/original");
        fs::copy(directory_.path() + "/original", database());
      },
      remove("", ".log"),
      remove("MANIFEST-", ""),
      remove("CURRENT", ""),
      remove("DYNAKV-MARK", "")};
  for (std::size_t i = 0; i < losses.size(); ++i) {
    SCOPED_TRACE(i);
    // Neither old WAL files nor those of a snapshot are missed.
    ASSERT_TRUE(put(0) && store_->flush() && put(1) && store_->save_copy(snapshot()));
    fs::remove_all(snapshot());
    platform_.tick();
    ASSERT_TRUE(put(2));
    losses[i]();
    platform_.tick();
    const Status written = put(3);
    ASSERT_FALSE(written);
    EXPECT_EQ(written.error().code, ErrorCode::storage);
    EXPECT_NE(written.error().message.find("was removed, moved or replaced"), std::string::npos);
    store_.reset();
    fs::remove_all(database());
    open();
  }
}

}  // namespace
}  // namespace dynakv
