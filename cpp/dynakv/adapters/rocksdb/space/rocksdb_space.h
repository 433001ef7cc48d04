// The account of a store's disk space, which protocol/storage/space_budget.h divides.
//
// A table that a compaction has begun or replaced counts as free space, because either it or its
// counterpart is about to be deleted.
//
// Threads: any.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "dynakv/adapters/rocksdb/platform/rocksdb_platform.h"
#include "dynakv/adapters/rocksdb/rocksdb_store.h"
#include "dynakv/protocol/storage/space_budget.h"

namespace dynakv {

class RocksDbSpace {
 public:
  /// REQUIRES: the arguments outlive it, and the options have passed fit_to_disk().
  RocksDbSpace(RocksDbPlatform& platform, const RocksDbOptions& options);

  /// A batch is in the WAL. Its flush counts as demand until the next note_demand().
  void note_written(std::uint64_t bytes) { written_bytes_ += bytes; }
  std::uint64_t written_bytes() const { return written_bytes_; }
  /// `written_bytes`: written_bytes() before the demand was determined.
  void note_demand(const SpaceDemand& demand, std::uint64_t written_bytes);
  /// Whether the file system refuses space that it reports as free, as it does at a quota.
  void note_refusing(bool is_refusing) { is_refusing_ = is_refusing; }

  /// Asks the file system. Very large if that does not tell.
  std::uint64_t free_bytes() const;
  /// Asks the file system whether a flush would succeed.
  bool can_flush() const;
  /// Asks the file system whether a flush is worth a try, since compression may make it fit.
  bool has_margin() const { return free_bytes() >= options_.margin_bytes; }

  /// Asks the file system, and updates what the next two return.
  void measure();
  SpaceBudget budget() const;
  /// `new_bytes` have been written or accepted since measure(). A full disk stays so until it has
  /// ample space, or is clear of its reserve at several calls of note_demand() in a row. Peers and
  /// clients then see a steady state.
  bool is_full(std::uint64_t new_bytes = 0);

  /// The table is a compaction's unfinished output or its obsolete input, and has grown by
  /// `bytes`.
  void add_transient(const std::string& path, std::uint64_t bytes);
  /// It is live or deleted.
  void forget_transient(const std::string& path);
  bool is_transient(const std::string& path) const;

 private:
  RocksDbPlatform& platform_;
  const RocksDbOptions& options_;
  std::atomic<std::uint64_t> written_bytes_{0};
  std::atomic<bool> is_refusing_{false};

  mutable std::mutex mutex_;
  SpaceDemand demand_{.margin_bytes = options_.margin_bytes};
  std::uint64_t written_before_demand_ = 0;
  SpaceBudget budget_{0, 0, demand_};
  /// The calls of note_demand() with enough space that a full disk still waits for.
  int calls_until_free_ = 0;
  /// By file name.
  std::map<std::string, std::uint64_t> transient_;
};

}  // namespace dynakv
