// Version vector: for each actor, the highest counter that is known.
//
// An entry (a, n) stands for all events (a, 1) … (a, n). Kept as a sorted flat list, because real
// vectors have a handful of entries and are compared far more often than changed.
//
// Invariants: 1. entries are sorted by actor, each actor once; 2. no entry has counter 0.
// Source: Dynamo §4.4; it departs from the paper in that nothing is ever pruned (DESIGN §4, B14).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "dynakv/base/find_sorted.h"
#include "dynakv/base/short_list.h"
#include "dynakv/domain/object/dot.h"

namespace dynakv {

class VersionVector {
 public:
  /// The highest counter known of `actor`; 0 when it is unknown.
  std::uint64_t counter_of(ActorId actor) const {
    // Not by find_sorted(): with its search inlined at each use, a put took more instructions.
    if (entries_.size() > kFewItems) return search(actor);
    for (const Dot& entry : entries_) {
      if (entry.actor == actor) return entry.counter;
    }
    return 0;
  }

  bool covers(const Dot& dot) const { return counter_of(dot.actor) >= dot.counter; }

  /// Makes room for so many entries at once.
  void reserve(std::size_t count) {
    if (count > entries_.capacity()) entries_.reserve(count);
  }

  /// Raises the actor's entry to the dot's counter; a lower one changes nothing.
  void advance(const Dot& dot) {
    if (dot.counter == 0) return;
    const bool is_last = entries_.empty() || entries_.back().actor < dot.actor;
    is_last ? entries_.push_back(dot) : advance_within(dot);
  }

  /// Removes the entries that the predicate selects.
  template <typename Predicate>
  void erase_if(Predicate is_chosen) {
    entries_.erase(std::remove_if(entries_.begin(), entries_.end(), is_chosen), entries_.end());
  }

  /// The least vector that descends both.
  void join(const VersionVector& other);

  /// True when every event of `other` is covered here (equal vectors descend each other).
  bool descends(const VersionVector& other) const;

  bool empty() const { return entries_.empty(); }
  const ShortList<Dot>& entries() const { return entries_; }

  bool operator==(const VersionVector&) const = default;

 private:
  std::uint64_t search(ActorId actor) const;
  /// REQUIRES: the dot's actor does not come after all others.
  void advance_within(const Dot& dot);
  /// REQUIRES: its actor has no entry.
  [[gnu::noinline]] void insert(const Dot& dot);

  ShortList<Dot> entries_;
};

}  // namespace dynakv
