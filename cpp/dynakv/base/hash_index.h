// Finds small items, such as pointers, by their hashes. The items' owner knows what they stand for,
// and tells those apart whose hashes are equal.
//
// Why: hashes stand in the table itself. So a search looks at no item but the one that it finds,
// and mostly at one line of the cache. Abseil's tables do the same, but need its libraries at run
// time.
//
// Invariant 1: at most half of the cells are taken. Invariant 2: no free cell lies between an item
// and the cell where its search begins. Source: Knuth, TAOCP 6.4, algorithms L and R.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/base/prefetch.h"

namespace dynakv {

template <typename Item>
class HashIndex {
 public:
  /// The most that the table takes for an item, but it does not shrink.
  static constexpr std::size_t kItemBytesMax = 4 * (sizeof(std::uint64_t) + sizeof(Item));

  /// An item of this hash for which `is_wanted` holds; else null. Valid until the next change.
  template <typename Predicate>
  const Item* find(std::uint64_t hash, const Predicate& is_wanted) const {
    if (cells_.empty()) return nullptr;
    const Cell& cell = cell_at(search(tag_of(hash), is_wanted));
    return cell.tag != kFree ? &cell.item : nullptr;
  }

  /// This hash will soon be asked for; the processor fetches its cell meanwhile.
  void expect(std::uint64_t hash) const {
    if (!cells_.empty()) prefetch(&cells_[home_of(tag_of(hash))]);
  }

  void insert(std::uint64_t hash, Item item) {
    if (2 * (count_ + 1) > cells_.size()) grow(2 * cells_.size());
    place({tag_of(hash), item});
    ++count_;
  }

  void reserve(std::size_t count) {
    if (2 * count > cells_.size()) grow(std::bit_ceil(2 * count));
  }

  /// REQUIRES: it was inserted with this hash.
  void erase(std::uint64_t hash, Item item) {
    std::size_t hole = search(tag_of(hash), [&](const Item& each) { return each == item; });
    DYNAKV_CHECK(cells_[hole].tag != kFree);
    for (std::size_t at = wrap(hole + 1); cells_[at].tag != kFree; at = wrap(at + 1)) {
      const bool has_passed_hole = wrap(at - home_of(cells_[at].tag)) >= wrap(at - hole);
      if (has_passed_hole) cells_[std::exchange(hole, at)] = cells_[at];
    }
    cells_[hole] = {};
    --count_;
  }

  /// Keeps its memory.
  void clear() {
    std::fill(cells_.begin(), cells_.end(), Cell{});
    count_ = 0;
  }

 private:
  static constexpr std::uint64_t kFree = 0;
  static constexpr std::size_t kCellCountMin = 8;
  struct Cell {
    std::uint64_t tag = kFree;
    Item item{};
  };

  /// The golden ratio spreads numbers that follow each other evenly: they may be their own hashes.
  static std::uint64_t tag_of(std::uint64_t hash) { return hash * 0x9e3779b97f4a7c15 | 1; }
  std::size_t home_of(std::uint64_t tag) const { return tag >> shift_; }
  std::size_t wrap(std::size_t at) const { return at & mask_; }

  /// REQUIRES: `at` comes from home_of() or wrap(), so it needs no check.
  const Cell& cell_at(std::size_t at) const { return cells_.data()[at]; }

  /// The item's cell, or the free one at which the search ends.
  template <typename Predicate>
  std::size_t search(std::uint64_t tag, const Predicate& is_wanted) const {
    for (std::size_t at = home_of(tag);; at = wrap(at + 1)) {
      const Cell& cell = cell_at(at);
      if (cell.tag == tag ? is_wanted(cell.item) : cell.tag == kFree) return at;
    }
  }

  void place(const Cell& cell) {
    cells_[search(cell.tag, [](const Item&) { return false; })] = cell;
  }

  [[gnu::noinline]] void grow(std::size_t cell_count) {
    const std::size_t count = std::max(kCellCountMin, cell_count);
    const std::vector<Cell> before = std::exchange(cells_, std::vector<Cell>(count));
    mask_ = count - 1;
    shift_ = 64 - std::countr_zero(count);
    for (const Cell& cell : before) {
      if (cell.tag != kFree) place(cell);
    }
  }

  /// None, or a power of two.
  std::vector<Cell> cells_;
  std::size_t count_ = 0;
  std::size_t mask_ = 0;
  int shift_ = 0;
};

}  // namespace dynakv
