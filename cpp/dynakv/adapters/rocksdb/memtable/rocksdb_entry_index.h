// Finds the entries of one memtable by the hashes of their keys.
//
// Why: even in a short skip list, a search waits for memory at five or six entries, one after the
// other. Here it waits twice, and the searches for several keys can wait together.
//
// Invariant 1: a chain leads from newer entries to older ones, and only grows at its beginning.
//
// Threads: one inserts, and any number read meanwhile.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/adapters/rocksdb/memtable/rocksdb_slot_lists.h"

namespace dynakv {

class EntryIndex {
 public:
  /// A search gives up after so many entries: a popular key may have thousands in its chain.
  static constexpr std::size_t kStepsMax = 16;

  /// It takes more entries than `expected_count`, but gets slower.
  explicit EntryIndex(std::size_t expected_count);

  /// REQUIRES: the entry is at a SlotLists::place_in(), and has the greatest tag of its key.
  void insert(const char* entry);
  /// The newest entry of the key whose tag is not greater; null when there is none. Nothing: the
  /// search gave up.
  std::optional<const char*> find(const EntryKey& key) const;

  /// Brings into the processor's cache what those inserts will look at.
  void expect_inserts(std::span<const BytesView> keys) const;

 private:
  std::size_t chain_of(BytesView key) const;

  /// The newest entry of each; a power of two.
  std::vector<SlotLists::Link> chains_;
};

}  // namespace dynakv
