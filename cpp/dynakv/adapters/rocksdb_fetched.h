// Small objects that other threads have read from the disk, until the strand that uses the store
// asks for them.
//
// Why: to find such an object once more, in RocksDB's cache, was a tenth of the processor's time
// for a cold get.
//
// Invariant 1: an object is here only if no write of its key has ended since its read began. So it
// is what RocksDB has. Invariant 2: no more than `bytes_max` are kept, and one object.
//
// Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <unordered_map>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/short_bytes.h"
#include "dynakv/protocol/pending_changes.h"

namespace dynakv {

class RocksDbFetched {
 public:
  /// Tells the reads of a key before a write from those after it.
  enum class Ticket : std::uint64_t {};

  explicit RocksDbFetched(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Comes before the read. REQUIRES: keep() or give_up() follows.
  Ticket begin(BytesView key);
  void keep(BytesView key, Ticket ticket, Bytes object);
  void give_up(BytesView key, Ticket ticket);

  /// Comes after the write, and before the next take().
  void note_written(std::span<const PendingChange> changes);

  /// Hands an object out once. Nothing: it is not here.
  std::optional<Bytes> take(BytesView key);

 private:
  struct Entry {
    Ticket ticket{};
    /// Nothing before the first read has ended.
    std::optional<Bytes> object;
    std::size_t bytes = 0;
  };
  struct KeyHash {
    using is_transparent = void;
    std::size_t operator()(BytesView key) const { return hash64(key); }
  };
  using Entries = std::unordered_map<ShortBytes, Entry, KeyHash, std::equal_to<>>;

  void erase(Entries::iterator at);

  const std::size_t bytes_max_;
  std::mutex mutex_;
  Entries entries_;
  std::size_t bytes_ = 0;
  std::uint64_t ticket_count_ = 0;
};

}  // namespace dynakv
