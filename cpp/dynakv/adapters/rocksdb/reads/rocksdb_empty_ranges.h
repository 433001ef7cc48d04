// Key ranges of the object space that hold no record, only RocksDB's deletion markers.
//
// An iterator steps over each marker until a compaction removes it, so reading the head of a queue
// would take longer with every item that has passed through it. A scan that crosses many markers
// records the range here, and later scans seek past it.
//
// Invariant: no written record lies in a range. Ranges do not overlap.
// Threads: any. Ranges are exact only on the strand that writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <span>

#include "dynakv/base/bytes.h"
#include "dynakv/protocol/storage/pending_changes.h"

namespace dynakv {

class RocksDbEmptyRanges {
 public:
  /// The least recently used one is forgotten beyond this.
  static constexpr std::size_t kCountMax = 1024;

  /// [first, last) holds no record.
  void add(BytesView first, BytesView last);
  /// A batch with these changes was written.
  void note_written(std::span<const PendingChange> changes);

  /// The end of the range that contains `key`.
  std::optional<Bytes> end_of_range_at(BytesView key);
  /// The start of the range that contains the keys just before `key`.
  std::optional<Bytes> start_of_range_before(BytesView key);

 private:
  /// Puts split a range. Without a bound, those at the tail of a queue would evict all others.
  static constexpr int kSplitsMax = 8;

  struct Range {
    Bytes end;
    std::uint64_t used_at = 0;
    int splits_left = kSplitsMax;
  };
  using Ranges = std::map<Bytes, Range, std::less<>>;

  /// Merges it with the ranges that it overlaps or touches.
  void insert(Bytes first, Range range);
  void note_put(BytesView key);
  void note_erase(BytesView key);
  /// The last range that starts at or before `key`, or the end.
  Ranges::iterator last_from(BytesView key);
  void note_use(Range& range);

  std::mutex mutex_;
  Ranges ranges_;
  std::uint64_t use_count_ = 0;
};

}  // namespace dynakv
