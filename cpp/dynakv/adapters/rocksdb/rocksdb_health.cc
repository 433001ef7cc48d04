#include "dynakv/adapters/rocksdb/rocksdb_health.h"

#include <utility>

#include "dynakv/adapters/rocksdb/rocksdb_compat.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"

namespace dynakv {

namespace {

CompactionObstacle obstacle_in(const rocksdb::Status& status) {
  if (is_no_space(status)) return CompactionObstacle::no_space;
  const bool is_of_table = status.IsCorruption() && !table_named_in(status.ToString()).empty();
  return is_of_table ? CompactionObstacle::corruption : CompactionObstacle::none;
}

}  // namespace

StoreCondition RocksDbHealth::condition(std::size_t pending_bytes) {
  const auto is_full = [&] { return writes_stopped_ || space_.is_full(bytes_ + pending_bytes); };
  if (!failed_ && is_full() && ++calls_ % kCheckedCalls == 0) measure_space();
  if (failed_) return StoreCondition::failed;
  return is_full() ? StoreCondition::disk_full : StoreCondition::healthy;
}

CompactionObstacle RocksDbHealth::take_obstacle(std::uint32_t family) {
  const std::lock_guard<std::mutex> lock(mutex_);
  return std::exchange(obstacles_[family], CompactionObstacle::none);
}

std::optional<Error> RocksDbHealth::failure() const {
  if (!failed_) return std::nullopt;
  const std::lock_guard<std::mutex> lock(mutex_);
  return failure_;
}

Error RocksDbHealth::note_failure(Error error) {
  if (error.code == ErrorCode::disk_full) error.code = ErrorCode::storage;
  const std::lock_guard<std::mutex> lock(mutex_);
  if (!failure_) failure_ = std::move(error);
  failed_ = true;
  return *failure_;
}

void RocksDbHealth::note_step(std::size_t bytes) {
  bytes_ += bytes;
  space_.note_written(bytes);
  if (++steps_ >= kCheckedSteps || bytes_ >= kCheckedBytes) measure_space();
}

void RocksDbHealth::measure_space() {
  steps_ = 0;
  bytes_ = 0;
  space_.measure();
}

void RocksDbHealth::try_to_resume(rocksdb::DB& db, Instant now) {
  if (!writes_stopped_ || failed_) return;
  const bool should_fit = space_.can_flush();
  const Duration interval = should_fit ? kResumeInterval : kDoubtfulResumeInterval;
  if (resume_failed_at_ && now < *resume_failed_at_ + interval) return;
  if (!should_fit && !space_.has_margin()) return;
  // Waits for the running jobs. If one failed within Resume(), that would leave its flush queued
  // without a thread, and the next Resume() would wait for it forever.
  if (db.PauseBackgroundWork().ok()) db.ContinueBackgroundWork().PermitUncheckedError();
  const rocksdb::Status status = resume_writes(db);
  resume_failed_at_ = status.ok() ? std::nullopt : std::optional(now);
  if (status.ok()) {
    writes_stopped_ = false;
  } else if (!is_no_space(status) && !status.IsBusy()) {
    note_failure(error_of(status, "cannot resume writes after the disk was full"));
  }
}

void RocksDbHealth::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                      rocksdb::Status* status) {
  const bool compaction = reason == rocksdb::BackgroundErrorReason::kCompaction;
  if (compaction && obstacle_in(*status) != CompactionObstacle::none) {
    *status = rocksdb::Status::OK();
    return;
  }
  const bool is_of_log = reason == rocksdb::BackgroundErrorReason::kWriteCallback ||
                         reason == rocksdb::BackgroundErrorReason::kMemTable;
  if (is_no_space(*status) && !is_of_log && !failed_) {
    // RocksDB would take an exceeded quota for fatal.
    *status = rocksdb::Status(rocksdb::Status::NoSpace(status->ToString()),
                              rocksdb::Status::Severity::kHardError);
    writes_stopped_ = true;
    return;
  }
  // RocksDB does not count this as an error of the database and compacts again by itself.
  if (compaction && status->IsIOError() &&
      status->severity() == rocksdb::Status::Severity::kNoError) {
    return;
  }
  Error error = error_of(*status, "the store has failed");
  if (error.code == ErrorCode::corruption) error.message += kRejoinRemedy;
  note_failure(std::move(error));
}

void RocksDbHealth::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) {
  const CompactionObstacle obstacle = obstacle_in(info.status);
  if (obstacle == CompactionObstacle::none) return;
  if (obstacle == CompactionObstacle::corruption) {
    corrupt_tables_.add(table_named_in(info.status.ToString()));
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  obstacles_[info.cf_id] = obstacle;
}

void RocksDbHealth::OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status,
                                         bool* auto_recovery) {
  *auto_recovery = false;
}

}  // namespace dynakv
