// The account of a store's disk space.
//
// Free space is spent in this order. Writes that add data stop at the *reserve*. Large writes that
// add none stop where the next flush and the largest compaction just fit. Compactions stop at the
// *floor*, which holds the flush. The WAL may use the rest.
//
// A table that a compaction has begun or replaced counts as free space for the reserve, because
// either it or its counterpart is about to be deleted.
//
// Threads: any.
#pragma once

#include <rocksdb/env.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

namespace dynakv {

class RocksDbSpace {
 public:
  /// Of the floor: for deletes, the manifest and the options file.
  static constexpr std::uint64_t kLogMarginBytes = std::uint64_t{2} << 20;

  /// What the store will write even if it accepts no more data.
  struct Demand {
    /// written_bytes() before the others were read.
    std::uint64_t written_bytes = 0;
    std::uint64_t unflushed_bytes = 0;
    std::uint64_t compaction_bytes = 0;
    /// For the write that crosses the reserve, and large ones that add no data. A full disk stays
    /// so until it has ample space, or half as much above the reserve at several calls in a row.
    /// Peers and clients then see a steady state.
    std::uint64_t slack_bytes = 0;
    std::uint64_t missing_ballast_bytes = 0;
  };

  /// The reserve is at least `reserve_bytes_min`. With 0, the disk never counts as full.
  RocksDbSpace(rocksdb::Env& env, std::string directory, std::uint64_t reserve_bytes_min);

  /// A batch is in the WAL. Its flush counts as demand until the next note_demand().
  void note_written(std::uint64_t bytes) { written_bytes_ += bytes; }
  std::uint64_t written_bytes() const { return written_bytes_; }
  void note_demand(const Demand& demand);

  /// Asks the file system. Very large if that does not tell.
  std::uint64_t free_bytes() const;
  /// Asks the file system whether a flush would succeed.
  bool can_flush() const;

  /// Asks the file system, and updates what the next six return.
  void measure();
  std::uint64_t reserve_bytes() const { return reserve_bytes_; }
  std::uint64_t floor_bytes() const { return floor_bytes_; }
  /// `new_bytes` have been written or accepted since measure().
  bool is_full(std::uint64_t new_bytes = 0);
  bool is_nearly_full() const {
    return std::cmp_less(headroom_bytes_.load(), reserve_bytes_.load());
  }
  /// See Store::has_spare_reserve().
  bool has_spare_reserve(std::uint64_t new_bytes = 0) const {
    return std::cmp_greater_equal(spare_bytes_.load(), 2 * new_bytes);
  }
  /// Half of the slack is used.
  bool is_running_out() const { return is_running_out_; }

  /// The table is a compaction's unfinished output or its obsolete input, and has grown by
  /// `bytes`.
  void add_transient(const std::string& path, std::uint64_t bytes);
  /// It is live or deleted.
  void forget_transient(const std::string& path);
  bool is_transient(const std::string& path) const;

 private:
  rocksdb::Env& env_;
  const std::string directory_;
  const std::uint64_t reserve_bytes_min_;

  std::atomic<std::uint64_t> written_bytes_{0};
  std::atomic<std::uint64_t> reserve_bytes_{0};
  std::atomic<std::uint64_t> floor_bytes_{0};
  /// Beyond the reserve, and beyond the floor and a compaction.
  std::atomic<std::int64_t> headroom_bytes_{0};
  std::atomic<std::int64_t> spare_bytes_{0};
  std::atomic<bool> is_running_out_{false};
  std::atomic<bool> has_demand_{false};
  /// The calls of note_demand() with enough space that a full disk still waits for.
  std::atomic<int> calls_until_free_{0};

  mutable std::mutex mutex_;
  Demand demand_;
  /// By file name.
  std::map<std::string, std::uint64_t> transient_;
};

}  // namespace dynakv
