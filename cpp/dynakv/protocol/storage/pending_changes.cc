#include "dynakv/protocol/storage/pending_changes.h"

#include <algorithm>
#include <numeric>

#include "dynakv/base/hash.h"

namespace dynakv {

const std::uint32_t* PendingChanges::OfSpace::place_of(BytesView key, std::uint64_t hash) const {
  return by_hash.find(hash, [&](std::uint32_t place) { return changes[place].key == key; });
}

PendingChange& PendingChanges::OfSpace::change_of(BytesView key) {
  const std::uint64_t hash = hash64(key);
  if (const std::uint32_t* place = place_of(key, hash)) return changes[*place];
  if (count == changes.size()) changes.emplace_back();
  by_hash.insert(hash, static_cast<std::uint32_t>(count));
  PendingChange& change = changes[count++];
  overwrite(change.key, key);
  change.hash = hash;
  return change;
}

[[gnu::flatten]] void PendingChanges::put(Space space, BytesView key, BytesView value) {
  PendingChange& change = of(space).change_of(key);
  overwrite(change.value, value);
  change.is_erased = false;
}

void PendingChanges::erase(Space space, BytesView key) {
  PendingChange& change = of(space).change_of(key);
  change.value.clear();
  change.is_erased = true;
}

const PendingChange* PendingChanges::find(Space space, BytesView key) const {
  const OfSpace& part = of(space);
  const std::uint32_t* place = part.count == 0 ? nullptr : part.place_of(key, hash64(key));
  return place != nullptr ? &part.changes[*place] : nullptr;
}

void PendingChanges::OfSpace::sort() {
  const auto sorted_count = static_cast<std::uint32_t>(by_key.size());
  by_key.resize(count);
  const auto unsorted = by_key.begin() + sorted_count;
  std::iota(unsorted, by_key.end(), sorted_count);
  const auto is_less = [this](std::uint32_t a, std::uint32_t b) {
    return BytesLess()(changes[a].key, changes[b].key);
  };
  std::sort(unsorted, by_key.end(), is_less);
  std::inplace_merge(by_key.begin(), unsorted, by_key.end(), is_less);
}

ChangeRange PendingChanges::range(Space space, BytesView first, BytesView last) {
  OfSpace& part = of(space);
  part.sort();
  const auto is_before = [&](std::uint32_t place, BytesView key) {
    return BytesLess()(part.changes[place].key, key);
  };
  const std::vector<std::uint32_t>& places = part.by_key;
  const auto begin = std::lower_bound(places.begin(), places.end(), first, is_before);
  const auto end =
      last.empty() ? places.end() : std::lower_bound(begin, places.end(), last, is_before);
  return {part.all(), {begin, end}};
}

bool PendingChanges::is_empty() const {
  return std::ranges::all_of(spaces_, [](const OfSpace& part) { return part.count == 0; });
}

void PendingChanges::OfSpace::clear() {
  if (count > kKeptCountMax) {
    *this = {};
    return;
  }
  for (PendingChange& change : std::span(changes).first(count)) {
    if (change.key.capacity() + change.value.capacity() <= kKeptBytesMax) continue;
    release(change.key);
    release(change.value);
  }
  count = 0;
  by_hash.clear();
  by_key.clear();
}

void PendingChanges::clear() {
  for (OfSpace& part : spaces_) {
    if (part.count > 0) part.clear();
  }
}

}  // namespace dynakv
