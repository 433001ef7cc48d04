// Objects that are read before scans ask for them, so that the strand that uses the store need not
// wait for the disk.
//
// Each wish is read from a snapshot that is not older than the wish. What was read is kept in
// pieces, and each record is handed out once. A key that changes ends the piece that it is in: what
// lies at and behind it is read from the store again.
//
// Invariant 1: a piece holds just what the store has in its range, the pending batch in view.
// Invariant 2: pieces do not overlap. Invariant 3: no more than kBytesMax are kept, and what one
// scan has brought beyond that.
//
// Threads: one strand, except read_waiting().
#pragma once

#include <rocksdb/db.h>

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "dynakv/adapters/rocksdb/reads/rocksdb_scan.h"
#include "dynakv/adapters/rocksdb/rocksdb_batch.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class RocksDbReadAhead {
 public:
  /// All must outlive this.
  RocksDbReadAhead(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& objects,
                   RocksDbEmptyRanges& empty_ranges)
      : db_(db), objects_(objects), empty_ranges_(empty_ranges) {}

  /// See Store::read_ahead(). `pending`: what is not written yet.
  bool add(ReadAhead wish, const PendingChanges& pending);
  bool has_waiting();
  /// Reads what was added. May be called from another thread.
  void read_waiting();

  /// An object is written, or erased.
  void note_change(BytesView key) {
    if (!jobs_.empty() || !pieces_.empty()) cut(key);
  }

  /// Moves what is known of [first, last) to `found`, up to the limit. Returns where the scan must
  /// go on; nothing when it is complete.
  std::optional<Bytes> take(BytesView first, BytesView last, ScanResult& found);

 private:
  static constexpr std::size_t kJobsMax = 8;
  static constexpr std::size_t kBytesMax = std::size_t{4} << 20;

  struct Piece {
    /// The first key behind it.
    Bytes end;
    Records records;
  };
  using Pieces = std::map<Bytes, Piece, std::less<>>;

  /// A wish, and what comes of it.
  struct Job {
    ReadAhead wish;
    /// Keys that changed since, or were about to.
    std::vector<Bytes> changed;
    /// Of the thread that reads, until it has ended.
    Pieces pieces;
    std::size_t bytes = 0;
    bool has_ended = false;
  };

  class Rehearsal;

  /// Takes over what was read.
  void collect();
  void keep(Bytes first, Piece piece);
  void cut(BytesView key);
  static void cut(Pieces& pieces, BytesView key);

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle& objects_;
  RocksDbEmptyRanges& empty_ranges_;
  std::vector<std::unique_ptr<Job>> jobs_;
  Pieces pieces_;
  /// Brought since all pieces were dropped.
  std::size_t bytes_ = 0;
  std::mutex mutex_;
  /// Jobs that nobody has begun to read.
  std::vector<Job*> waiting_;
};

}  // namespace dynakv
