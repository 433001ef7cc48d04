// Records in memory, in the order of their keys.
//
// Why not just a std::map: to find one of a million keys, it waits for memory twenty times. Here an
// index of hashes leads straight to a record that is there. Only new keys and scans use the tree.
//
// Invariant 1: the index has each record of the map, and nothing else.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash_index.h"
#include "dynakv/protocol/storage/pending_changes.h"

namespace dynakv {

class MemoryRecords {
 public:
  using Map = std::map<Bytes, Bytes, BytesLess>;

  MemoryRecords() = default;
  MemoryRecords(const MemoryRecords& other);
  MemoryRecords(MemoryRecords&& other) noexcept { swap(other); }
  MemoryRecords& operator=(MemoryRecords other) noexcept {
    swap(other);
    return *this;
  }

  /// Null when there is none. Valid until the key changes.
  const Bytes* find(BytesView key) const;
  void apply(const PendingChange& change);
  /// Stores `value`, or erases the key for none. Returns what was there.
  std::optional<Bytes> exchange(BytesView key, std::optional<Bytes> value);

  const Map& map() const { return map_; }
  /// Of all keys and values.
  std::uint64_t bytes() const { return bytes_; }

 private:
  const Map::iterator* search(BytesView key, std::uint64_t hash) const;
  void add(BytesView key, std::uint64_t hash, Bytes value);
  void swap(MemoryRecords& other) noexcept;

  Map map_;
  HashIndex<Map::iterator> index_;
  std::uint64_t bytes_ = 0;
};

}  // namespace dynakv
