// The entries of one memtable in their order: a skip list for each slot.
//
// Why: tokens are random, so each insert into one long list goes a new way, and waits for memory at
// most of its steps. But a key in the store begins with its slot, and a slot has only a few entries
// in a memtable. Where it has many (a popular key, a node with few slots), its list is as good as
// any skip list.
//
// Hardly anything but a flush needs the order. So a new entry only waits in a queue, one for each
// group of lists, and is linked when somebody first looks at its group. A flush then waits for the
// memory of many entries at a time, and only once for each.
//
//   entry := length:varint key tag:u64 rest       as RocksDB's MemTable::Add() writes it
//
// Entries are ordered by their keys' bytes, and then by their tags, the greatest first.
//
// Invariant 1: all entries of a list come before those of the next one, whatever the keys are.
// Invariant 2: an entry is complete before it is linked, and is never unlinked. Source: Pugh, Skip
// Lists (1990).
//
// Threads: one inserts, and any number read meanwhile. Any of them may link, one at a time.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "dynakv/base/bytes.h"
#include "dynakv/base/random.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/layout/layout.h"

namespace dynakv {

/// With its links, and a value of some 100 bytes.
inline constexpr std::size_t kUsualEntryBytes = 224;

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
  /// Leads to another entry.
  using Link = std::atomic<const char*>;
  /// So many entries of a group wait at the most, which bounds the work of whoever links them.
  static constexpr std::size_t kQueueLength = 2048;

  SlotLists() = default;
  SlotLists(const SlotLists&) = delete;
  ~SlotLists();

  /// In how many levels the next entry shall be linked.
  std::size_t draw_height();
  /// How many bytes an entry of this height needs beside its own.
  static std::size_t overhead_of(std::size_t height) { return (height + 2) * sizeof(Link); }
  /// Where in `memory`, which has room for the overhead too, the entry is to be written.
  static char* place_in(char* memory, std::size_t height);
  /// REQUIRES: the entry is at a place_in() that outlives the lists, and no other is equal to it.
  void insert(const char* entry);
  /// Each entry has one link that the lists do not use.
  static Link& spare_link_of(const char* entry);

  /// Each of these returns an entry, or null when there is no such one.
  const char* first() const { return first_from(0); }
  const char* last() const { return last_below(kListCount); }
  /// REQUIRES: `entry` comes from one of these.
  const char* after(const char* entry) const;
  const char* first_not_before(const EntryKey& key) const;
  const char* last_before(const EntryKey& key) const;

 private:
  /// Each level has a quarter of the entries below it: enough for some 100,000 in one slot.
  static constexpr std::size_t kHeightMax = 7;
  static constexpr std::size_t kListCount = kSlotCount;
  static constexpr std::size_t kGroupLists = 64;

  /// The links of an entry of no bytes that comes before all others; one line of the cache.
  struct alignas(64) Head {
    std::array<Link, kHeightMax> links{};
    Link spare{};
    const char* entry() const { return reinterpret_cast<const char*>(this + 1); }
  };
  /// Made when it is first needed: most nodes of a large cluster have few slots.
  struct Group {
    std::array<Head, kGroupLists> heads;
    /// A bit for each list that has an entry.
    std::atomic<std::uint64_t> filled{0};
    /// A ring of the entries that wait.
    std::array<const char*, kQueueLength> queue;
    std::mutex linking;
  };
  /// What each insert reads of a group. Those of all groups lie together, on two pages of memory.
  struct GroupState {
    std::atomic<Group*> group{nullptr};
    /// The entries between these two counts wait.
    std::atomic<std::size_t> linked_count{0};
    std::atomic<std::size_t> added_count{0};
  };
  /// For each level, the last entry before some key, or the head.
  using Path = std::array<const char*, kHeightMax>;

  /// The links of an entry stand in front of it, from the highest level down to the spare one.
  static Link& link_of(const char* entry, std::size_t level);
  static std::size_t list_of(BytesView key);
  /// Returns the first entry of the list that is not before `key`. No key: all are before it.
  static const char* descend(const char* head, const EntryKey* key, Path& path);
  /// Moves a path on to a later key of its list.
  static void advance(const EntryKey& key, Path& path);
  /// Links the entry behind the path, which then leads past it.
  static void link_at(Group& group, std::size_t list, const char* entry, Path& path);
  static void link(Group& group, const char* entry);
  /// For many entries of one list: in their order, each is found near the last.
  static void link_sorted(Group& group, std::size_t first, std::size_t end);
  static void link_waiting(GroupState& state);
  /// The group of this list, in which nothing waits that was inserted before; or null.
  const Group* linked_group_of(std::size_t list) const;
  /// Null while the list is empty.
  const char* head_of(std::size_t list) const;
  const char* first_from(std::size_t list) const;
  const char* last_below(std::size_t list) const;

  /// Readers link too.
  mutable std::array<GroupState, kListCount / kGroupLists> groups_;
  Random heights_{1};
};

}  // namespace dynakv
