// Full disks, failing syncs and in-memory disks, through an environment of our own (I21, I22, B44).

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <future>
#include <mutex>
#include <semaphore>
#include <thread>

#include "dynakv/adapters/rocksdb/rocksdb_status.h"

#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"
#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

class RocksDbFaults : public testing::Test {
 protected:
  void open(std::uint64_t reserve_bytes = 0) {
    RocksDbOptions options = small_options(directory_.path());
    options.env = &env_;
    options.platform = &platform_;
    options.reserve_bytes = reserve_bytes;
    store_ = open_or_die(options);
  }
  void put(int i) { store_->put(Space::objects, "k" + std::to_string(i), Bytes(1000, 'v')); }
  bool has(int i) { return store_->get(Space::objects, "k" + std::to_string(i))->has_value(); }
  StoreCondition condition_after_a_while() {
    for (int i = 0; i < 8; ++i) platform_.tick();
    return store_->condition();
  }

  FaultyEnv env_;
  SteppedPlatform platform_;
  DiskFaults& faults_ = env_.faults;
  TempDirectory directory_;
  std::unique_ptr<RocksDbStore> store_;
};

TEST_F(RocksDbFaults, AFailedSyncIsFinal) {
  open();
  put(1);
  ASSERT_TRUE(store_->write_step());
  faults_.sync_fails = true;
  EXPECT_EQ(store_->sync().error().code, ErrorCode::storage);
  EXPECT_EQ(store_->condition(), StoreCondition::failed);
  faults_.sync_fails = false;  // the next fsync of a real disk says "good" about lost pages
  const int sync_count = faults_.sync_count;
  EXPECT_EQ(store_->sync().error().code, ErrorCode::storage);
  put(2);
  EXPECT_EQ(store_->write_step().error().code, ErrorCode::storage);
  EXPECT_EQ(faults_.sync_count, sync_count);
  EXPECT_EQ(condition_after_a_while(), StoreCondition::failed);
  EXPECT_TRUE(has(1));  // reads go on
}

TEST_F(RocksDbFaults, BelowTheReserveTheDiskCountsAsFull) {
  open(1 << 20);
  for (int cycle = 0; cycle < 5; ++cycle) {
    platform_.free_bytes = 1000;
    int step = 0;
    while (store_->condition() == StoreCondition::healthy) {
      ASSERT_LT(step, 1000);
      put(step++);
      ASSERT_TRUE(store_->write_step());
    }
    EXPECT_EQ(store_->condition(), StoreCondition::disk_full);
    EXPECT_TRUE(has(0));
    store_->erase(Space::objects, "k0");  // deletes and repair have the reserve
    EXPECT_TRUE(store_->write_step());
    EXPECT_TRUE(store_->sync());
    EXPECT_FALSE(has(0));
    EXPECT_EQ(condition_after_a_while(), StoreCondition::disk_full);
    platform_.free_bytes = 1 << 23;
    EXPECT_EQ(condition_after_a_while(), StoreCondition::healthy);
  }
}

TEST_F(RocksDbFaults, WritesResumeThoughCompactionsWereSuspendedWithoutSpaceInTheManifest) {
  faults_.before_compaction_writes = [this, once = std::make_shared<std::once_flag>()] {
    std::call_once(*once, [this] { faults_.tables_are_full = true; });
  };
  open();
  int written = 0;
  for (put(written); store_->write_step(); put(++written)) ASSERT_LT(written, 200'000);
  faults_.manifest_is_full = true;
  EXPECT_EQ(condition_after_a_while(), StoreCondition::disk_full);
  faults_.tables_are_full = faults_.manifest_is_full = false;
  ASSERT_TRUE(wait_until([&] {
    (void)condition_after_a_while();
    return store_->write_step().has_value();
  }));
  ASSERT_TRUE(store_->sync());
  store_.reset();
  open();
  for (int i = 0; i <= written; ++i) ASSERT_TRUE(has(i)) << i;
}

TEST_F(RocksDbFaults, AFlushWithoutSpaceStopsWritesUntilThereIsSome) {
  open();
  int written = 0;
  for (int cycle = 0; cycle < 5; ++cycle) {
    faults_.tables_are_full = true;
    Status status;
    while (status) {
      ASSERT_LT(written, 20'000);
      put(written);
      status = store_->write_step();
      if (status) ++written;
    }
    ASSERT_EQ(status.error().code, ErrorCode::disk_full) << status.error().message;
    EXPECT_TRUE(store_->has_pending());
    // RocksDB tells of an error before it acts on it. A recovery in between finds nothing to do,
    // and the store looks healthy until a write is refused; that must not last.
    ASSERT_TRUE(wait_until([&] {
      if (store_->write_step()) put(++written);  // before RocksDB acted on it
      return condition_after_a_while() == StoreCondition::disk_full;
    }));
    EXPECT_TRUE(has(written - 1));
    faults_.tables_are_full = false;
    ASSERT_TRUE(wait_until([&] {
      (void)condition_after_a_while();
      return store_->write_step().has_value();  // the same step
    }));
    EXPECT_EQ(condition_after_a_while(), StoreCondition::healthy);
    ++written;
    ASSERT_TRUE(store_->sync());
  }
  store_.reset();
  open();
  for (int i = 0; i < written; ++i) ASSERT_TRUE(has(i)) << i;
}

/// Runs the function on a thread of that pool of RocksDB, whose jobs wait meanwhile.
std::future<void> run_among(rocksdb::Env::Priority pool, std::function<void()> function) {
  using Job = std::packaged_task<void()>;
  auto job = std::make_unique<Job>(std::move(function));
  std::future<void> ended = job->get_future();
  rocksdb::Env::Default()->Schedule(
      [](void* own) { (*std::unique_ptr<Job>(static_cast<Job*>(own)))(); }, job.release(), pool);
  return ended;
}

std::future<void> run_among_flushes(std::function<void()> function) {
  return run_among(rocksdb::Env::Priority::HIGH, std::move(function));
}

bool is_main_thread_blocked() { return read_file("/proc/self/stat").find(") S ") != Bytes::npos; }

TEST_F(RocksDbFaults, ABacklogOfCompactionsAtTheStartBlocksNoWrite) {
  constexpr int kStarts = 45;  // each adds a table to level 0, and RocksDB stops writes at 36
  open();
  // Occupies the threads that compact.
  const int thread_count = env_.GetBackgroundThreads(rocksdb::Env::Priority::LOW);
  std::counting_semaphore<> turns(0);
  std::vector<std::future<void>> occupied;
  for (int i = 0; i < thread_count; ++i) {
    occupied.push_back(run_among(rocksdb::Env::Priority::LOW, [&] { turns.acquire(); }));
  }
  std::atomic<int> written = 0;
  const std::jthread node([&] {
    for (int start = 0; start < kStarts; ++start) {
      put(0);
      EXPECT_TRUE(store_->write_step() && store_->sync());
      store_.reset();
      open();
      ++written;
    }
  });
  EXPECT_TRUE(wait_until([&] { return written == kStarts; }));
  EXPECT_GE(find_files(directory_.path(), "", ".sst").size(), static_cast<std::size_t>(kStarts));
  turns.release(thread_count);
  for (const std::future<void>& each : occupied) each.wait();
}

TEST_F(RocksDbFaults, ACompactionThatFailsDuringARecoveryDoesNotHangTheNext) {
  enum Phase : std::uint8_t { kFilling, kCompacting, kRecovering, kRefused };
  std::atomic<Phase> phase = kFilling;
  faults_.before_compaction_writes = [&] {
    if (phase != kFilling) return;
    phase = kCompacting;
    EXPECT_TRUE(wait_until([&] { return phase >= kRecovering && is_main_thread_blocked(); }));
  };
  open();
  // Tables of one key each do not overlap, so RocksDB may move them without a compaction.
  const auto write = [&] {
    put(0);
    put(1);
    return store_->write_step();
  };
  for (int table = 0; table < 12; ++table) EXPECT_TRUE(write() && store_->flush());
  EXPECT_TRUE(wait_until([&] { return phase == kCompacting; }));
  faults_.tables_are_full = true;
  EXPECT_TRUE(write() && !store_->flush());
  run_among_flushes([] {}).wait();

  // The recovery's flush begins only if the recovery waits for it.
  const std::future<void> delay = run_among_flushes([&] {
    phase = kRecovering;
    EXPECT_TRUE(wait_until([&] {
      const auto queued = env_.GetThreadPoolQueueLen(rocksdb::Env::Priority::HIGH);
      return phase == kRefused || (queued > 0 && is_main_thread_blocked());
    }));
  });
  while (phase != kRecovering) std::this_thread::yield();
  platform_.tick();
  EXPECT_FALSE(write());
  phase = kRefused;
  delay.wait();
  run_among_flushes([] {}).wait();

  faults_.tables_are_full = false;
  EXPECT_EQ(condition_after_a_while(), StoreCondition::healthy);
  EXPECT_TRUE(write());
  store_.reset();
}

TEST(RocksDbStatus, AStalledWriteThatEndsForLackOfSpaceIsDiskFull) {
  const auto stalled = [](const rocksdb::Status& cause) {
    return error_of(rocksdb::Status::Incomplete(cause.ToString()), "write").code;
  };
  EXPECT_EQ(stalled(rocksdb::Status::NoSpace("table")), ErrorCode::disk_full);
  EXPECT_EQ(stalled(rocksdb::Status::IOError("table")), ErrorCode::storage);
}

TEST_F(RocksDbFaults, ALogWithoutSpaceIsAFailureThatARestartHeals) {
  int written = 0;
  for (int cycle = 0; cycle < 5; ++cycle) {
    open();
    for (int i = 0; i < 20 * cycle; ++i) {  // in the first cycle the log is still empty
      put(written++);
      ASSERT_TRUE(store_->write_step());
    }
    faults_.log_is_full = true;
    put(written);
    EXPECT_EQ(store_->write_step().error().code, ErrorCode::storage);
    EXPECT_EQ(store_->condition(), StoreCondition::failed);
    faults_.log_is_full = false;
    EXPECT_EQ(store_->write_step().error().code, ErrorCode::storage);
    EXPECT_EQ(store_->sync().error().code, ErrorCode::storage);
    EXPECT_EQ(condition_after_a_while(), StoreCondition::failed);
    for (int i = 0; i < written; ++i) ASSERT_TRUE(has(i)) << i;
    store_.reset();
  }
  open();
  for (int i = 0; i < written; ++i) ASSERT_TRUE(has(i)) << i;
}

TEST_F(RocksDbFaults, ASyncCoversLogsThatAChangeOfMemtableClosed) {
  open();
  // 4 MiB through memtables of 256 KiB, while another thread syncs.
  std::atomic<bool> done{false};
  std::atomic<int> failures{0};
  std::thread helper([&] {
    while (!done) failures += store_->sync() ? 0 : 1;
  });
  for (int i = 0; i < 4000; ++i) {
    put(i);
    ASSERT_TRUE(store_->write_step());
  }
  done = true;
  helper.join();
  EXPECT_EQ(failures, 0);
  EXPECT_TRUE(store_->sync());
}

TEST(RocksDbMemoryDisk, TheStoreRunsOnAnInMemoryFileSystem) {
  const std::unique_ptr<rocksdb::Env> memory(rocksdb::NewMemEnv(rocksdb::Env::Default()));
  RocksDbOptions options = small_options("/memory");
  options.env = memory.get();
  options.log_zero_bytes = 0;  // its files only grow at their ends
  for (int start = 0; start < 3; ++start) {
    const auto store = open_or_die(options);
    ASSERT_NE(store, nullptr);
    for (int i = 0; i < start; ++i) {
      EXPECT_EQ(*store->get(Space::objects, std::to_string(i)), "v");
    }
    store->put(Space::objects, std::to_string(start), "v");
    ASSERT_TRUE(store->write_step());
    ASSERT_TRUE(store->sync());
  }
}

}  // namespace
}  // namespace dynakv
