#include "dynakv/adapters/rocksdb/memtable/rocksdb_entry_index.h"

#include <bit>

#include "dynakv/base/hash.h"
#include "dynakv/base/prefetch.h"

namespace dynakv {

EntryIndex::EntryIndex(std::size_t expected_count) : chains_(std::bit_floor(expected_count | 1)) {}

std::size_t EntryIndex::chain_of(BytesView key) const { return hash64(key) & (chains_.size() - 1); }

void EntryIndex::insert(const char* entry) {
  SlotLists::Link& chain = chains_[chain_of(EntryKey::of_entry(entry).key)];
  SlotLists::spare_link_of(entry).store(chain.load(), std::memory_order_relaxed);
  chain.store(entry, std::memory_order_release);
}

std::optional<const char*> EntryIndex::find(const EntryKey& key) const {
  const char* entry = chains_[chain_of(key.key)].load();
  for (std::size_t step = 0; entry != nullptr; ++step) {
    if (step == kStepsMax) return std::nullopt;
    const EntryKey its = EntryKey::of_entry(entry);
    if (its.key == key.key && its.tag <= key.tag) break;
    entry = SlotLists::spare_link_of(entry).load();
  }
  return entry;
}

void EntryIndex::expect_inserts(std::span<const BytesView> keys) const {
  for (const BytesView key : keys) prefetch(&chains_[chain_of(key)]);
}

}  // namespace dynakv
