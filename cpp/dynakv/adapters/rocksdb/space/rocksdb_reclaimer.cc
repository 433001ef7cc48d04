#include "dynakv/adapters/rocksdb/space/rocksdb_reclaimer.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "dynakv/base/check.h"

namespace dynakv {
namespace {

constexpr Duration kUntilWoken = seconds(86'400);

rocksdb::Status flush_and_compact(rocksdb::DB& db, const RocksDbReclaimer::Families& flushed,
                                  const RocksDbReclaimer::Families& compacted,
                                  std::atomic<bool>& is_cancelled) {
  // Otherwise both would wait for automatic compactions, which may lack the space.
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;
  rocksdb::CompactRangeOptions compact;
  compact.allow_write_stall = true;
  compact.canceled = &is_cancelled;
  compact.exclusive_manual_compaction = false;
  compact.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  rocksdb::Status status = db.Flush(flush, flushed);
  if (!status.ok()) return status;
  // One family may free the space that another needs.
  for (rocksdb::ColumnFamilyHandle* family : compacted) {
    const rocksdb::Status done = db.CompactRange(compact, family, nullptr, nullptr);
    if (status.ok()) status = done;
  }
  return status.IsManualCompactionPaused() ? rocksdb::Status::NoSpace() : status;
}

}  // namespace

RocksDbReclaimer::RocksDbReclaimer(RocksDbPlatform& platform, rocksdb::DB& db, Families all)
    : db_(db),
      all_(std::move(all)),
      task_(platform.start("dynakv reclaim", kUntilWoken,
                           [this](BackgroundTask&) { return run(); })) {}

RocksDbReclaimer::~RocksDbReclaimer() { db_.DisableManualCompaction(); }

void RocksDbReclaimer::begin(Families compacted) {
  DYNAKV_CHECK(!is_busy_);
  is_busy_ = true;
  compacted_ = std::move(compacted);
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_.GetLiveFilesMetaData(&tables);
  for (const auto& table : tables) last_old_table_ = std::max(last_old_table_, table.file_number);
  initial_bytes_ = old_bytes();
  is_cancelled_ = false;
  is_requested_ = true;
  task_->wake();
}

Duration RocksDbReclaimer::run() {
  if (!is_requested_.exchange(false)) return kUntilWoken;
  rocksdb::Status status;
  try {
    status = flush_and_compact(db_, all_, compacted_, is_cancelled_);
  } catch (const std::exception& error) {
    status = rocksdb::Status::Aborted(error.what());
  }
  const std::lock_guard lock(mutex_);
  outcome_ = std::move(status);
  return kUntilWoken;
}

std::optional<rocksdb::Status> RocksDbReclaimer::take_outcome() {
  const std::lock_guard lock(mutex_);
  if (outcome_) is_busy_ = false;
  return std::exchange(outcome_, std::nullopt);
}

std::uint64_t RocksDbReclaimer::old_bytes() const {
  std::uint64_t bytes = 0;
  for (rocksdb::ColumnFamilyHandle* family : compacted_) {
    rocksdb::ColumnFamilyMetaData tables;
    db_.GetColumnFamilyMetaData(family, &tables);
    for (const rocksdb::LevelMetaData& level : tables.levels) {
      for (const auto& table : level.files) {
        if (table.file_number <= last_old_table_) bytes += table.size;
      }
    }
  }
  return bytes;
}

std::uint64_t RocksDbReclaimer::percent_done() const {
  if (initial_bytes_ == 0) return 0;
  return 99 - 99 * std::min(old_bytes(), initial_bytes_) / initial_bytes_;
}

}  // namespace dynakv
