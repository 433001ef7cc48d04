#include "dynakv/adapters/rocksdb/memtable/rocksdb_slot_lists.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>
#include <vector>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/prefetch.h"

namespace dynakv {
namespace {

/// While one entry is linked, so many that follow are on their way from memory.
constexpr std::size_t kEntriesAhead = 8;
/// Fewer entries are too far apart in their list to gain from sorting.
constexpr std::size_t kSortedCountMin = 64;

}  // namespace

EntryKey EntryKey::of_entry(const char* entry) {
  constexpr std::size_t kLengthBytesMax = 5;  // an entry has more than these: its tag
  ByteReader in({entry, kLengthBytesMax});
  const auto length = static_cast<std::size_t>(in.varint());
  return of_tagged({entry + kLengthBytesMax - in.left(), length});
}

EntryKey EntryKey::of_tagged(BytesView bytes) {
  EntryKey found{{bytes.data(), bytes.size() - sizeof(tag)}};
  std::memcpy(&found.tag, bytes.data() + found.key.size(), sizeof(tag));
  return found;
}

SlotLists::~SlotLists() {
  for (const GroupState& state : groups_) delete state.group.load();
}

SlotLists::Link& SlotLists::spare_link_of(const char* entry) {
  return *(static_cast<Link*>(static_cast<void*>(const_cast<char*>(entry))) - 1);
}

SlotLists::Link& SlotLists::link_of(const char* entry, std::size_t level) {
  return *(&spare_link_of(entry) - 1 - level);
}

std::size_t SlotLists::list_of(BytesView key) {
  const auto byte = [&](std::size_t at) -> std::size_t {
    return at < key.size() ? static_cast<std::uint8_t>(key[at]) : 0;
  };
  return std::min(byte(0) << 8 | byte(1), kListCount - 1);
}

std::size_t SlotLists::draw_height() {
  return std::min(1 + static_cast<std::size_t>(std::countr_zero(heights_.next())) / 2, kHeightMax);
}

char* SlotLists::place_in(char* memory, std::size_t height) {
  char* links = memory + -reinterpret_cast<std::uintptr_t>(memory) % alignof(Link);
  char* entry = links + (height + 1) * sizeof(Link);
  // Until link(), they say where they begin, and so how many they are.
  for (char* at = links; at != entry; at += sizeof(Link)) new (at) Link(links);
  return entry;
}

void SlotLists::insert(const char* entry) {
  GroupState& state = groups_[list_of(EntryKey::of_entry(entry).key) / kGroupLists];
  if (state.group.load() == nullptr) state.group = new Group;
  const std::size_t count = state.added_count.load();
  if (count - state.linked_count.load() == kQueueLength) link_waiting(state);
  state.group.load()->queue[count % kQueueLength] = entry;
  state.added_count.store(count + 1, std::memory_order_release);
}

void SlotLists::link_waiting(GroupState& state) {
  Group& group = *state.group.load();
  const std::lock_guard lock(group.linking);
  const std::size_t end = state.added_count.load();
  std::size_t ahead = state.linked_count.load();
  const auto list_at = [&group](std::size_t at) {
    return list_of(EntryKey::of_entry(group.queue[at % kQueueLength]).key);
  };
  if (end - ahead >= kSortedCountMin && list_at(ahead) == list_at(end - 1)) {
    link_sorted(group, std::exchange(ahead, end), end);
  }
  for (std::size_t at = ahead; at != end; ++at) {
    for (; ahead != end && ahead - at <= kEntriesAhead; ++ahead) {
      prefetch(&link_of(group.queue[ahead % kQueueLength], 0), kUsualEntryBytes);
    }
    link(group, group.queue[at % kQueueLength]);
  }
  state.linked_count = end;
}

void SlotLists::link_sorted(Group& group, std::size_t first, std::size_t end) {
  std::vector<std::pair<EntryKey, const char*>> entries;
  entries.reserve(end - first);
  for (std::size_t at = first; at != end; ++at) {
    const char* entry = group.queue[at % kQueueLength];
    entries.emplace_back(EntryKey::of_entry(entry), entry);
  }
  // Each proposal's effects are in order, which a merge sort makes use of.
  std::stable_sort(entries.begin(), entries.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  Path path;
  std::size_t last_list = kGroupLists;
  for (const auto& [key, entry] : entries) {
    const std::size_t list = list_of(key.key) % kGroupLists;
    if (std::exchange(last_list, list) != list) path.fill(group.heads[list].entry());
    advance(key, path);
    link_at(group, list, entry, path);
  }
}

void SlotLists::advance(const EntryKey& key, Path& path) {
  const auto precedes = [&key](const char* entry) {
    return entry != nullptr && EntryKey::of_entry(entry) < key;
  };
  // Above the first level whose next entry is too far, all are.
  std::size_t level = 0;
  while (level < kHeightMax && precedes(link_of(path[level], level).load())) ++level;
  const char* at = level > 0 ? path[level - 1] : nullptr;
  while (level-- > 0) {
    for (const char* next = nullptr; precedes(next = link_of(at, level).load());) at = next;
    path[level] = at;
  }
}

void SlotLists::link(Group& group, const char* entry) {
  const EntryKey key = EntryKey::of_entry(entry);
  const std::size_t list = list_of(key.key) % kGroupLists;
  Path path;
  descend(group.heads[list].entry(), &key, path);
  link_at(group, list, entry, path);
}

void SlotLists::link_at(Group& group, std::size_t list, const char* entry, Path& path) {
  const auto height = static_cast<std::size_t>(entry - link_of(entry, 0).load()) / sizeof(Link) - 1;
  for (std::size_t level = 0; level < height; ++level) {
    Link& before = link_of(path[level], level);
    link_of(entry, level).store(before.load(), std::memory_order_relaxed);
    before.store(entry, std::memory_order_release);
    path[level] = entry;
  }
  group.filled.store(group.filled.load() | 1ull << list, std::memory_order_release);
}

const char* SlotLists::descend(const char* head, const EntryKey* key, Path& path) {
  const char* at = head;
  const char* too_far = nullptr;
  for (std::size_t level = kHeightMax; level-- > 0;) {
    const char* next = link_of(at, level).load();
    while (next != too_far && (key == nullptr || EntryKey::of_entry(next) < *key)) {
      at = next;
      next = link_of(at, level).load();
    }
    // The levels below have it too, because an entry is linked from the lowest one up.
    too_far = next;
    path[level] = at;
  }
  return too_far;
}

const SlotLists::Group* SlotLists::linked_group_of(std::size_t list) const {
  GroupState& state = groups_[list / kGroupLists];
  if (state.linked_count.load() != state.added_count.load()) link_waiting(state);
  return state.group.load();
}

const char* SlotLists::head_of(std::size_t list) const {
  const Group* group = linked_group_of(list);
  const bool is_filled = group != nullptr && (group->filled.load() >> list % kGroupLists & 1) != 0;
  return is_filled ? group->heads[list % kGroupLists].entry() : nullptr;
}

const char* SlotLists::first_from(std::size_t list) const {
  for (; list < kListCount; list += kGroupLists - list % kGroupLists) {
    const Group* group = linked_group_of(list);
    const std::uint64_t rest = group == nullptr ? 0 : group->filled.load() >> list % kGroupLists;
    if (rest == 0) continue;
    const std::size_t first = list % kGroupLists + static_cast<std::size_t>(std::countr_zero(rest));
    return link_of(group->heads[first].entry(), 0).load();
  }
  return nullptr;
}

const char* SlotLists::last_below(std::size_t list) const {
  while (list-- > 0) {
    const Group* group = linked_group_of(list);
    if (group == nullptr) list -= list % kGroupLists;
    const char* head = head_of(list);
    if (head == nullptr) continue;
    Path path;
    descend(head, nullptr, path);
    return path[0];
  }
  return nullptr;
}

const char* SlotLists::after(const char* entry) const {
  const char* next = link_of(entry, 0).load();
  return next != nullptr ? next : first_from(list_of(EntryKey::of_entry(entry).key) + 1);
}

const char* SlotLists::first_not_before(const EntryKey& key) const {
  const std::size_t list = list_of(key.key);
  const char* head = head_of(list);
  Path path;
  const char* found = head == nullptr ? nullptr : descend(head, &key, path);
  return found != nullptr ? found : first_from(list + 1);
}

const char* SlotLists::last_before(const EntryKey& key) const {
  const std::size_t list = list_of(key.key);
  const char* head = head_of(list);
  if (head == nullptr) return last_below(list);
  Path path;
  descend(head, &key, path);
  return path[0] != head ? path[0] : last_below(list);
}

}  // namespace dynakv
