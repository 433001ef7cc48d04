// Compacts whole column families in the background, to free the space of their garbage.
//
// Such a *pass* moves everything to the last level in compactions of bounded size
// (max_compaction_bytes), so it needs no more free space than the reserve.
//
// Threads: one; the pass runs on its own.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "dynakv/adapters/rocksdb/platform/rocksdb_platform.h"

namespace dynakv {

class RocksDbReclaimer {
 public:
  using Families = std::vector<rocksdb::ColumnFamilyHandle*>;

  /// REQUIRES: the database and all its families outlive this object.
  RocksDbReclaimer(RocksDbPlatform& platform, rocksdb::DB& db, Families all);
  /// Cancels a pass.
  ~RocksDbReclaimer();

  /// Flushes all families, which frees the WAL, and then compacts these. REQUIRES: !is_busy().
  void begin(Families compacted);
  /// The pass ends soon, with a lack of space as its outcome.
  void cancel() { is_cancelled_ = true; }
  bool is_busy() const { return is_busy_; }
  /// The outcome of the pass, once, after it has ended.
  std::optional<rocksdb::Status> take_outcome();
  /// The share of the families' tables that the pass has replaced. REQUIRES: is_busy().
  std::uint64_t percent_done() const;

 private:
  Duration run();
  /// Of the compacted families' tables that existed when the pass began.
  std::uint64_t old_bytes() const;

  rocksdb::DB& db_;
  const Families all_;
  Families compacted_;
  bool is_busy_ = false;
  std::uint64_t last_old_table_ = 0;
  std::uint64_t initial_bytes_ = 0;
  std::atomic<bool> is_requested_{false};
  std::atomic<bool> is_cancelled_{false};
  std::mutex mutex_;
  std::optional<rocksdb::Status> outcome_;
  /// Last: it uses the others.
  std::unique_ptr<BackgroundTask> task_;
};

}  // namespace dynakv
