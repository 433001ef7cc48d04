#include "dynakv/adapters/rocksdb_slot_lists.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/prefetch.h"

namespace dynakv {
namespace {

/// Of a usual entry, from its lowest link on: up to the end of its key, and all of it.
constexpr std::size_t kEntryKeyBytes = 56;
constexpr std::size_t kEntryBytes = 256;
/// About as many lines as a processor fetches at a time.
constexpr std::size_t kSearchesAtATime = 16;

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

SlotLists::Link& SlotLists::link_of(const char* entry, std::size_t level) {
  return *(static_cast<Link*>(static_cast<void*>(const_cast<char*>(entry))) - 1 - level);
}

void SlotLists::expect_after(const char* entry, std::size_t level, std::size_t bytes) {
  if (const char* next = link_of(entry, level).load()) prefetch(&link_of(next, 0), bytes);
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
  char* entry = links + height * sizeof(Link);
  // Until insert(), they say where they begin, and so how many they are.
  for (char* at = links; at != entry; at += sizeof(Link)) new (at) Link(links);
  return entry;
}

void SlotLists::insert(char* entry) {
  const EntryKey key = EntryKey::of_entry(entry);
  const std::size_t list = list_of(key.key);
  std::unique_ptr<Group>& group = groups_[list / kGroupLists];
  if (!group) group = std::make_unique<Group>();
  Path path;
  descend(group->heads[list % kGroupLists].entry(), &key, path);
  const auto height = static_cast<std::size_t>(entry - link_of(entry, 0).load()) / sizeof(Link);
  for (std::size_t level = 0; level < height; ++level) {
    Link& before = link_of(path[level], level);
    link_of(entry, level).store(before.load(), std::memory_order_relaxed);
    before.store(entry, std::memory_order_release);
  }
  if (head_of(list) == nullptr) filled_[list / kGroupLists] |= 1ull << list % kGroupLists;
}

void SlotLists::expect(std::span<const BytesView> keys) const {
  std::array<Search, kSearchesAtATime> searches;
  std::size_t count = 0;
  while (count > 0 || !keys.empty()) {
    for (std::size_t i = count; i-- > 0;) {
      if (!take_turn(searches[i])) searches[i] = searches[--count];
    }
    for (; count < searches.size() && !keys.empty(); keys = keys.subspan(1)) {
      const char* head = head_of(list_of(keys.front()));
      if (head == nullptr) continue;
      prefetch(&link_of(head, 0));
      searches[count++] = {keys.front(), head};
    }
  }
}

bool SlotLists::take_turn(Search& search) {
  auto& [key, at, next, level] = search;
  const char* too_far = next;
  if (next != nullptr && EntryKey::of_entry(next).key < key) {
    too_far = nullptr;
    at = next;
    next = link_of(at, level).load();
  }
  while (next == too_far) {
    if (level == 0) return false;
    next = link_of(at, --level).load();
  }
  prefetch(&link_of(next, level), level * sizeof(Link) + kEntryKeyBytes);
  return true;
}

const char* SlotLists::descend(const char* head, const EntryKey* key, Path& path) {
  const char* at = head;
  const char* too_far = nullptr;
  // These are a good part of all the entries that a search meets in a short list.
  for (std::size_t level = 0; level < 3; ++level) expect_after(head, level, kEntryKeyBytes);
  for (std::size_t level = kHeightMax; level-- > 0;) {
    const char* next = link_of(at, level).load();
    while (next != too_far && (key == nullptr || EntryKey::of_entry(next) < *key)) {
      at = next;
      expect_after(at, level, kEntryKeyBytes);
      if (level > 0) expect_after(at, level - 1, kEntryKeyBytes);
      next = link_of(at, level).load();
    }
    // The levels below have it too, because an entry is linked from the lowest one up.
    too_far = next;
    path[level] = at;
  }
  return too_far;
}

const char* SlotLists::head_of(std::size_t list) const {
  const bool is_filled = (filled_[list / kGroupLists].load() >> list % kGroupLists & 1) != 0;
  return is_filled ? groups_[list / kGroupLists]->heads[list % kGroupLists].entry() : nullptr;
}

const char* SlotLists::first_from(std::size_t list) const {
  for (; list < kListCount; list += kGroupLists - list % kGroupLists) {
    const std::uint64_t rest = filled_[list / kGroupLists].load() >> list % kGroupLists;
    if (rest == 0) continue;
    return link_of(head_of(list + static_cast<std::size_t>(std::countr_zero(rest))), 0).load();
  }
  return nullptr;
}

const char* SlotLists::last_below(std::size_t list) const {
  while (list-- > 0) {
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
  if (next == nullptr) next = first_from(list_of(EntryKey::of_entry(entry).key) + 1);
  // A flush walks over all entries, and would wait for the memory of each.
  if (next != nullptr) expect_after(next, 0, kEntryBytes);
  return next;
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
