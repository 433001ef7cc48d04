// Context: the set of write events that a state or a reader has seen. It is a version vector plus
// isolated events.
//
// The vector says "everything of this actor up to n"; an isolated run says "these events, one after
// the other, and nothing about those before them". A put's reply needs the second kind: the writer
// has seen its own writes, but not what else the coordinator held (DESIGN §4).
//
// Invariants: 1. isolated runs are sorted, and between any two of one actor an event is missing;
// 2. between the vector and each run one is missing too. So each set has one canonical form, equal
// sets have equal representations, and == is equality of sets.
// Source: dotted version vectors [DVV]; relations as in Dynamo §4.4.
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "dynakv/domain/object/version_vector.h"

namespace dynakv {

/// The events (actor, first) … (actor, last).
struct DotRun {
  ActorId actor{};
  std::uint64_t first = 0;
  std::uint64_t last = 0;

  bool contains(const Dot& dot) const {
    return dot.actor == actor && first <= dot.counter && dot.counter <= last;
  }
  auto operator<=>(const DotRun&) const = default;
};

/// As a dot, or "actor:first-last", for people.
std::string to_string(const DotRun& run);

class Context {
 public:
  bool covers(const Dot& dot) const {
    if (isolated_.empty()) return vector_.covers(dot);
    return covers(DotRun{dot.actor, dot.counter, dot.counter});
  }

  /// Makes room in the vector for so many actors at once.
  void reserve(std::size_t actor_count) { vector_.reserve(actor_count); }

  /// Adds every event of the dot's actor up to the dot. That is true only because an actor is
  /// continuous: the replica that calls this has seen all of the actor's earlier events (DESIGN §4,
  /// Identity).
  void advance(const Dot& dot) {
    vector_.advance(dot);
    if (!isolated_.empty()) normalize();
  }

  /// Adds these events; an empty run, and the counter 0, add nothing.
  void add_isolated(const DotRun& run);
  void add_isolated(const Dot& dot) { add_isolated({dot.actor, dot.counter, dot.counter}); }

  /// Removes the markers of retries (write_id.h).
  void drop_markers();
  /// Removes this one, if the context has it.
  void drop_marker(const Dot& marker);
  /// This context without markers. Compare these to learn which reader has seen more.
  Context events() const;

  /// This context less these events. REQUIRES: they are sorted.
  Context without(std::span<const Dot> dots) const;

  /// Set union.
  void join(const Context& other);

  /// This context has seen everything that `other` has (equal contexts descend each other).
  bool descends(const Context& other) const;
  /// This context descends `other` and has seen more.
  bool dominates(const Context& other) const;
  /// Neither context descends the other.
  bool concurrent(const Context& other) const;

  /// The highest counter of `actor` in either part; 0 when there is none.
  std::uint64_t highest_counter_of(ActorId actor) const {
    std::uint64_t highest = vector_.counter_of(actor);
    for (const DotRun& run : isolated_) {
      if (run.actor == actor) highest = std::max(highest, run.last);
    }
    return highest;
  }

  std::size_t size() const { return vector_.entries().size() + isolated_.size(); }
  bool empty() const { return vector_.empty() && isolated_.empty(); }
  const VersionVector& vector() const { return vector_; }
  const std::vector<DotRun>& isolated() const { return isolated_; }

  bool operator==(const Context&) const = default;

 private:
  /// All of the run's events.
  bool covers(const DotRun& run) const;
  void normalize();

  VersionVector vector_;
  std::vector<DotRun> isolated_;
};

}  // namespace dynakv
