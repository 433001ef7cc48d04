// Looks for objects in what RocksDB has in memory, and keeps the answers until they are read.
//
// Why: the runner of steps asks whether an object is on the disk, and then a machine reads it. One
// lookup serves both. And most of a lookup is waiting for memory, at each Bloom filter. Those that
// are made together wait together.
//
// Invariant 1: an answer is what RocksDB has, so long as forget() comes with each write.
// Invariant 2: nothing here waits for the disk, and no error is kept as "absent" (I20).
//
// Threads: one strand.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/adapters/rocksdb_fetched.h"
#include "dynakv/base/bytes.h"
#include "dynakv/base/short_bytes.h"

namespace dynakv {

class RocksDbLookups {
 public:
  /// Nothing: the key is absent.
  using Record = std::optional<Bytes>;

  /// All must outlive this. What other threads have `fetched` counts as in memory.
  RocksDbLookups(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& objects, RocksDbFetched& fetched)
      : db_(db), objects_(objects), fetched_(fetched) {}

  /// See Store::expect(). Forgets earlier answers.
  void expect(std::span<const Bytes> keys);
  /// See Store::is_slow().
  bool is_slow(BytesView key);
  /// Hands an answer out once. Nothing: RocksDB must be asked.
  std::optional<Record> take(BytesView key);
  void forget();

 private:
  /// `open`: RocksDB has not said it, or the answer was handed out.
  enum class State : std::uint8_t { open, known, on_disk };
  struct Answer {
    ShortBytes key;
    State state = State::open;
    Record record;
  };

  /// Null when the question is open.
  Answer* find(BytesView key);
  /// `keys` are those of the open ones in `together_`.
  void look_up(std::span<const rocksdb::Slice> keys);
  void note_whether_on_disk(bool is_on_disk);

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle& objects_;
  RocksDbFetched& fetched_;
  /// Of the last expect(), in the order of their keys.
  std::vector<Answer> together_;
  /// Of the last is_slow() that was not expected.
  Answer alone_;
  /// By how many the recent lookups that needed the disk outnumber the others.
  int disk_lead_ = 0;
};

}  // namespace dynakv
