// Each file operation of a fixed workload fails in turn, with each error of a full or broken disk.
// The store must then recover by itself or fail with the cause, never sync a file again whose sync
// has failed (I21), and keep what it has synced (I24).
#include <gtest/gtest.h>

#include <cerrno>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <system_error>
#include <utility>

#include "sim_run/rocksdb_sim_store.h"

namespace dynakv {
namespace {

enum class Extent : std::uint8_t {
  once,
  /// Every later operation of that kind fails too, until the disk heals.
  for_a_while,
};

/// The kind of a file: its name without digits.
std::string kind_of(std::string path) {
  std::erase_if(path, [](char c) { return (c >= '0' && c <= '9') || c == '/'; });
  return path;
}

class FaultyRun {
 public:
  /// An operation and a kind of file.
  using Site = std::pair<FileOperation, std::string>;
  struct Fault {
    Site site;
    /// 1 is the first call there.
    int call = 0;
    int error = 0;
    Extent extent = Extent::once;
  };

  explicit FaultyRun(Fault fault) : fault_(std::move(fault)) {}

  const std::map<Site, int>& calls() const { return calls_; }
  bool has_failed() const { return has_failed_; }

  void run() {
    // A first start, WAL files, flushes, compactions, a pass, and a start that replays the WAL.
    const bool has_ended = start() && write(6) && reclaim() && restart() && write(1);
    is_healed_ = true;
    if (has_ended || !has_failed_) {
      pass(seconds(12));
      if (write(1)) {
        EXPECT_EQ(store_->condition(), StoreCondition::healthy);
      } else {
        EXPECT_TRUE(has_failed_) << "it neither recovers nor fails";
      }
    }
    disk_->end_process();
    disk_->lose_power();
    unsyncable_.clear();
    const auto opened = disk_->open("next boot");
    ASSERT_TRUE(opened) << opened.error().message;
    for (int step = 0; step < synced_count_; ++step) {
      EXPECT_EQ((*opened)->get(Space::objects, key_of(step)).value(), value_of(step)) << step;
    }
  }

 private:
  static Bytes key_of(int step) { return std::to_string(step * 7919 % 1000); }
  static Bytes value_of(int step) { return Random(static_cast<std::uint64_t>(step)).bytes(40'000); }

  std::error_code judge(FileOperation operation, const std::string& path) {
    const bool is_sync = operation == FileOperation::sync;
    if (operation == FileOperation::create) unsyncable_.erase(path);
    EXPECT_FALSE(is_sync && unsyncable_.contains(path)) << "a sync of " << path << " is retried";
    const Site site{operation, kind_of(path)};
    const bool is_first = ++calls_[site] == fault_.call && site == fault_.site;
    has_begun_ = has_begun_ || is_first;
    const bool lasts =
        has_begun_ && fault_.extent == Extent::for_a_while && operation == fault_.site.first;
    if (is_healed_ || (!is_first && !lasts)) return {};
    if (is_sync) unsyncable_.insert(path);
    return {fault_.error, std::generic_category()};
  }

  /// Whether the store may go on.
  bool judge(const Status& status, bool is_start = false) {
    if (status) return true;
    if (status.error().code == ErrorCode::disk_full && !is_start) return false;
    has_failed_ = true;
    EXPECT_NE(status.error().message.find(std::generic_category().message(fault_.error)),
              std::string::npos)
        << "the cause is not named: " << status.error().message;
    return false;
  }

  bool start() {
    unsyncable_.clear();
    const auto opened = disk_->open("boot");
    store_ = opened.value_or(nullptr);
    return judge(opened ? Status() : fail(opened.error()), true);
  }
  bool restart() {
    disk_->end_process();
    return start();
  }
  void pass(Duration time) {
    for (const Instant end = now_ + time; now_ < end; now_ = now_ + milliseconds(250)) {
      disk_->advance(now_);
    }
  }
  bool reclaim() {
    store_->reclaim_space();
    pass(seconds(1));
    return write(1);
  }
  /// Each round writes enough for a flush.
  bool write(int round_count) {
    for (int i = 0; i < round_count * 4; ++i) {
      store_->put(Space::objects, key_of(synced_count_), value_of(synced_count_));
      const bool is_synced = judge(store_->write_step()) && judge(store_->sync());
      disk_->rest();
      pass(milliseconds(250));
      if (!is_synced) return false;
      ++synced_count_;
    }
    return true;
  }

  const Fault fault_;
  std::map<Site, int> calls_;
  std::set<std::string> unsyncable_;
  bool has_begun_ = false;
  bool is_healed_ = false;
  bool has_failed_ = false;
  int synced_count_ = 0;
  Instant now_;
  DurableStore* store_ = nullptr;
  /// Last: it calls judge() until it is gone.
  const std::unique_ptr<SimStore> disk_ = new_rocksdb_sim_store_with(
      Random(1), {.faults = [this](FileOperation operation, const std::string& path) {
        return judge(operation, path);
      }});
};

/// Fails up to this many of the calls at each site, evenly spread.
void fail_each_operation(int error, Extent extent, int call_count_max) {
  SCOPED_TRACE("error " + std::to_string(error) + (extent == Extent::once ? ", once" : ""));
  FaultyRun plain({});
  plain.run();
  ASSERT_FALSE(plain.has_failed());
  std::set<FileOperation> operations;
  int recovered_count = 0;
  int failed_count = 0;
  for (const auto& [site, count] : plain.calls()) {
    operations.insert(site.first);
    for (int call = 1; call <= count; call += 1 + (count - 1) / call_count_max) {
      SCOPED_TRACE("operation " + std::to_string(static_cast<int>(site.first)) + " on " +
                   site.second + ", call " + std::to_string(call));
      FaultyRun faulty({site, call, error, extent});
      faulty.run();
      ++(faulty.has_failed() ? failed_count : recovered_count);
    }
  }
  EXPECT_EQ(operations.size(), static_cast<std::size_t>(FileOperation::measure) + 1);
  EXPECT_GT(recovered_count, 0);
  EXPECT_GT(failed_count, 0);
}

TEST(RocksDbFileFaults, EndInARecoveryOrAFailure) {
  fail_each_operation(ENOSPC, Extent::for_a_while, 3);
  fail_each_operation(EDQUOT, Extent::once, 2);
  fail_each_operation(EIO, Extent::once, 2);
}

TEST(RocksDbFileFaultsExtended, EndInARecoveryOrAFailureAtEachCall) {
  for (const int error : {ENOSPC, EDQUOT, EIO}) {
    for (const Extent extent : {Extent::once, Extent::for_a_while}) {
      fail_each_operation(error, extent, 1000);
    }
  }
}

}  // namespace
}  // namespace dynakv
