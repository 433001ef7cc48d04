// Scans the items of this node's strong partitions, and remembers what saves later scans their
// work: runs of tombstones, and the numbers of live records in blocks and in *spans* of many
// blocks.
//
// Both describe the stored records, so they do not depend on ballots or drafts. PartitionStore
// reports each record that appears or goes, and has them forgotten after a loss or a new layout.
//
// Copies, and the check that a partition is empty, skip no tombstones.
#pragma once

#include <cstddef>

#include "dynakv/protocol/containers/records.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/strong/replica/counted_ranges.h"

namespace dynakv::strong {

class ItemScanner {
 public:
  ItemScanner(Store& store, ObjectTable& objects, const RecordOptions& options)
      : store_(store), objects_(objects), options_(options) {}

  /// The records of items, tombstones included, by name. Errors: corruption, storage.
  Result<ScanResult> scan(const KeyRef& head, const NameRange& range, ScanLimit limit);
  /// Moves the start of the range past the tombstones that are known there; false if none are.
  bool skip_tombstones(const KeyRef& head, NameRange& range);

  /// The beginning of a range, up to the bound `end`.
  struct Stretch {
    Bytes end;
    std::size_t live_count = 0;
    /// Records and cached blocks that were looked at.
    std::size_t examined_count = 0;
  };
  /// Counts a stretch in bounded time. It has more than `count_max` live records only if it is
  /// about one block. REQUIRES: the range has both bounds. Errors: those of scan().
  Result<Stretch> count(const KeyRef& head, const NameRange& range, std::size_t count_max);

  /// The item's record is about to be replaced. Empty: it is absent.
  void note_change(BytesView store_key, BytesView before, BytesView after);
  void forget();

 private:
  /// These take ranges of store keys.
  Result<ScanResult> read(Slot slot, const NameRange& keys, ScanLimit limit);
  bool skip_run(NameRange& keys);
  void note_tombstones(const NameRange& keys, const ScanResult& records);
  Result<Stretch> count_by_blocks(Slot slot, NameRange keys, std::size_t count_max);
  Result<Stretch> count_by_scan(Slot slot, NameRange keys, bool is_new_block);
  std::size_t span_record_count() const {
    return options_.block_record_count * options_.block_record_count;
  }

  Store& store_;
  ObjectTable& objects_;
  const RecordOptions& options_;
  CountedRanges tombstones_{options_.range_cache_bytes};
  CountedRanges blocks_{options_.range_cache_bytes};
  CountedRanges spans_{options_.range_cache_bytes};
};

}  // namespace dynakv::strong
