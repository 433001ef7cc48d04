// Each message looks its sender up in several sorted tables, and most clusters have few members. A
// binary search of three ids takes twice the instructions of a look at each.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>

namespace dynakv {

/// So many are looked through sooner than they are searched.
inline constexpr std::size_t kFewItems = 8;

/// The item whose key is `wanted`; else the end. REQUIRES: the items are sorted by their keys.
template <typename Items, typename Key, typename KeyOf = std::identity>
[[gnu::always_inline]] inline auto find_sorted(Items& items, const Key& wanted, KeyOf key_of = {}) {
  if (items.size() <= kFewItems) return std::ranges::find(items, wanted, key_of);
  const auto at = std::ranges::lower_bound(items, wanted, std::less<>(), key_of);
  return at != items.end() && std::invoke(key_of, *at) == wanted ? at : items.end();
}

}  // namespace dynakv
