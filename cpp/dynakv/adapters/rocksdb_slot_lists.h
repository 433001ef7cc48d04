// The entries of one memtable in their order: a skip list for each slot.
//
// Why: tokens are random, so each insert into one long list goes a new way, and waits for memory at
// most of its steps. But a key in the store begins with its slot, and a slot has only a few entries
// in a memtable. Where it has many (a popular key, a node with few slots), its list is as good as
// any skip list.
//
//   entry := length:varint key tag:u64 rest       as RocksDB's MemTable::Add() writes it
//
// Entries are ordered by their keys' bytes, and then by their tags, the greatest first.
//
// Invariant 1: all entries of a list come before those of the next one, whatever the keys are.
// Invariant 2: an entry is complete before it is linked, and is never unlinked. Source: Pugh, Skip
// Lists (1990).
//
// Threads: one inserts, and any number read meanwhile.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "dynakv/base/bytes.h"
#include "dynakv/base/random.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// What entries are ordered by. A view.
struct EntryKey {
  static EntryKey of_entry(const char* entry);
  /// REQUIRES: `bytes` are a key and its tag.
  static EntryKey of_tagged(BytesView bytes);

  bool operator<(const EntryKey& other) const {
    const int order = key.compare(other.key);
    return order != 0 ? order < 0 : tag > other.tag;
  }

  BytesView key;
  std::uint64_t tag = 0;
};

class SlotLists {
 public:
  /// In how many levels the next entry shall be linked.
  std::size_t draw_height();
  /// How many bytes an entry of this height needs beside its own.
  static std::size_t overhead_of(std::size_t height) { return (height + 1) * sizeof(Link); }
  /// Where in `memory`, which has room for the overhead too, the entry is to be written.
  static char* place_in(char* memory, std::size_t height);
  /// REQUIRES: the entry is at a place_in() that outlives the lists, and no other is equal to it.
  void insert(char* entry);
  /// Brings into the processor's cache what inserts of these keys will look at. It searches for
  /// several in turns, so that their waits for memory overlap.
  void expect(std::span<const BytesView> keys) const;

  /// Each of these returns an entry, or null when there is no such one.
  const char* first() const { return first_from(0); }
  const char* last() const { return last_below(kListCount); }
  const char* after(const char* entry) const;
  const char* first_not_before(const EntryKey& key) const;
  const char* last_before(const EntryKey& key) const;

 private:
  /// Leads to the next entry of a level. The links of an entry stand right in front of it, that of
  /// the lowest level last.
  using Link = std::atomic<const char*>;
  /// Each level has a quarter of the entries below it: enough for some 100,000 in one slot.
  static constexpr std::size_t kHeightMax = 8;
  static constexpr std::size_t kListCount = kSlotCount;
  static constexpr std::size_t kGroupLists = 64;

  /// The links of an entry of no bytes that comes before all others; one line of the cache.
  struct alignas(64) Head {
    std::array<Link, kHeightMax> links{};
    const char* entry() const { return reinterpret_cast<const char*>(this + 1); }
  };
  /// Made when it is first needed: most nodes of a large cluster have few slots.
  struct Group {
    std::array<Head, kGroupLists> heads;
  };
  /// For each level, the last entry before some key, or the head.
  using Path = std::array<const char*, kHeightMax>;

  /// A search that has got as far as `at`, and will look at `next` in its next turn.
  struct Search {
    BytesView key;
    const char* at = nullptr;
    const char* next = nullptr;
    std::size_t level = kHeightMax;
  };

  /// Asks for the memory of one more entry; false when the search has ended.
  static bool take_turn(Search& search);
  static Link& link_of(const char* entry, std::size_t level);
  static void expect_after(const char* entry, std::size_t level, std::size_t bytes);
  static std::size_t list_of(BytesView key);
  /// Returns the first entry of the list that is not before `key`. No key: all are before it.
  static const char* descend(const char* head, const EntryKey* key, Path& path);
  /// Null while the list is empty.
  const char* head_of(std::size_t list) const;
  const char* first_from(std::size_t list) const;
  const char* last_below(std::size_t list) const;

  /// A bit for each list that has an entry. Readers look at a group only after they have seen one.
  std::array<std::atomic<std::uint64_t>, kListCount / kGroupLists> filled_{};
  std::array<std::unique_ptr<Group>, kListCount / kGroupLists> groups_;
  Random heights_{1};
};

}  // namespace dynakv
