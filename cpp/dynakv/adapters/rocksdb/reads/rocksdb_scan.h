// Scans of a RocksDB: whole records, and an error is never the end of the data (B43).
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "dynakv/adapters/rocksdb/reads/rocksdb_empty_ranges.h"
#include "dynakv/adapters/rocksdb/rocksdb_batch.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

using Records = std::vector<std::pair<Bytes, Bytes>>;

/// The records of [first, last). An empty `last` means "to the end".
struct RecordScan {
  BytesView first;
  BytesView last;
};

/// How a scan uses RocksDB's block cache. With `only`, it fails on a block that is not cached.
enum class CacheUse : std::uint8_t { read, fill, only };

/// Scans that share an iterator, and with it the blocks that it has read. They need not see what is
/// written after the first one.
class RocksDbCursor {
 public:
  /// `bytes_at_a_time` are read from the disk; 0: RocksDB begins with single blocks.
  RocksDbCursor(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                std::size_t bytes_at_a_time = 0, CacheUse cache = CacheUse::read)
      : db_(db), family_(family), bytes_at_a_time_(bytes_at_a_time), cache_(cache) {}
  RocksDbCursor(const RocksDbCursor&) = delete;
  RocksDbCursor& operator=(const RocksDbCursor&) = delete;

  /// Scans seek past these ranges. They add the ones that they find if `learns`, which REQUIRES
  /// that nothing is written while the cursor exists.
  void use_empty_ranges(RocksDbEmptyRanges& ranges, bool learns) {
    empty_ranges_ = &ranges;
    learns_ = learns;
  }

  /// Adds the records to `found`, up to its limit, as they will be after `changes`, which are of
  /// the same range. Errors: corruption, storage.
  Status scan(RecordScan wanted, ChangeRange changes, ScanResult& found);
  /// The same in descending order, with an iterator of its own. REQUIRES: first < last.
  Status scan_backward(RecordScan wanted, ChangeRange changes, ScanResult& found);

 private:
  rocksdb::ReadOptions options();
  bool reads_table(const rocksdb::TableProperties& table);
  void seek(BytesView first, BytesView last);
  /// Moves to the next record. `last` is the end of the scan.
  void next(BytesView last);
  /// Moves to the first record from `key` on. `is_adjacent`: the iterator is at the key before it.
  void move_up(BytesView key, BytesView last, bool is_adjacent);
  /// Moves to the last record before `key`. `is_adjacent`: the iterator is at that key.
  void move_down(rocksdb::Iterator& stored, BytesView key, BytesView first, bool is_adjacent);

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle& family_;
  const std::size_t bytes_at_a_time_;
  const CacheUse cache_;
  RocksDbEmptyRanges* empty_ranges_ = nullptr;
  bool learns_ = false;
  /// The range of the present scan. An iterator that has skipped a table for it serves no other.
  RecordScan wanted_;
  bool has_skipped_table_ = false;
  std::function<bool(const rocksdb::TableProperties&)> table_filter_ =
      [this](const rocksdb::TableProperties& table) { return reads_table(table); };
  /// The iterator points to this. RocksDB lets it change before a seek (IterReseekNewUpperBound).
  rocksdb::Slice end_;
  std::unique_ptr<rocksdb::Iterator> stored_;
};

}  // namespace dynakv
