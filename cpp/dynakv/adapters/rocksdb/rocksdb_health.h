// Whether a database may be written to: it hears of the errors of RocksDB's background threads,
// watches the free space, and brings the database back when a full disk has space again.
//
// Invariant 1: a failure is final (I21). Nothing is retried; a restart is an unclean start.
// Invariant 2: only "no space" for a table or the manifest is ever taken back, and only by
// RocksDB's own Resume(), which writes the memtables to new files (INVARIANTS §1.6). No space in
// the log itself is a failure: 7.8.3 goes on with a new log whose first record was torn, and the
// next write then ends the process in an assertion. So is a log that cannot be created, from which
// RocksDB never resumes. The reserve exists to prevent both. RocksDB's automatic recovery is off:
// it would retry at times of its own choosing, and after failed syncs.
// Invariant 3: a compaction that lacks space or meets a corrupt table has changed nothing. It is
// only an obstacle (RocksDbCompactionSwitch), and no error of the database.
// Invariant 4: a failure never has the code `disk_full`, which promises that it ends by itself.
//
// Threads: condition(), note_step() and measure_space() one strand, try_to_resume() another; the
// rest any.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "dynakv/adapters/rocksdb/reads/rocksdb_corrupt_tables.h"
#include "dynakv/adapters/rocksdb/space/rocksdb_space.h"
#include "dynakv/base/result.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

enum class CompactionObstacle : std::uint8_t { none, no_space, corruption };

class RocksDbHealth final : public rocksdb::EventListener {
 public:
  /// REQUIRES: `space` outlives the database.
  explicit RocksDbHealth(RocksDbSpace& space) : space_(space) {}

  /// `pending_bytes`: of the batch that is not written yet.
  StoreCondition condition(std::size_t pending_bytes);

  RocksDbCorruptTables& corrupt_tables() { return corrupt_tables_; }
  /// Why a compaction of this column family has failed; once.
  CompactionObstacle take_obstacle(std::uint32_t family);

  /// The first failure, if there was one.
  std::optional<Error> failure() const;
  Error note_failure(Error error);

  /// RocksDB refuses writes until there is space. They leave no trace and may be tried again.
  bool writes_stopped() const { return writes_stopped_; }

  /// A write was refused for want of space. RocksDB reports an error before it acts on it. A
  /// recovery in between finds nothing to do, and wrongly concludes that the database goes on.
  void note_refusal() { writes_stopped_ = true; }

  /// To be called after a step of `bytes`: looks at the free space every kCheckedBytes or
  /// kCheckedSteps, so that a healthy store pays next to nothing for it.
  void note_step(std::size_t bytes);

  void measure_space();

  /// Lets a stopped database go on if there is enough space. Waits for its flushes.
  void try_to_resume(rocksdb::DB& db, Instant now);

  // RocksDB's threads call these.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason reason, rocksdb::Status status,
                            bool* auto_recovery) override;

 private:
  static constexpr std::size_t kCheckedSteps = 64;
  static constexpr std::size_t kCheckedBytes = 1 << 20;
  /// While the disk is full: how many calls of condition() there are between two checks of the
  /// space.
  static constexpr std::size_t kCheckedCalls = 16;
  /// After a failed attempt: if a flush should fit, and if only compression could make it fit.
  static constexpr Duration kResumeInterval = seconds(1);
  static constexpr Duration kDoubtfulResumeInterval = seconds(5);

  RocksDbSpace& space_;
  RocksDbCorruptTables corrupt_tables_;

  std::atomic<bool> failed_{false};
  std::atomic<bool> writes_stopped_{false};
  mutable std::mutex mutex_;
  std::optional<Error> failure_;
  std::map<std::uint32_t, CompactionObstacle> obstacles_;

  std::size_t steps_ = 0;
  std::size_t bytes_ = 0;
  std::size_t calls_ = 0;
  std::optional<Instant> resume_failed_at_;
};

}  // namespace dynakv
