// The search for a linearization of one object's history: Wing and Gong's backtracking, with Lowe's
// memoisation. It knows operations and states only by number; linearizability.h gives them a model.
//
// An operation in doubt takes effect at most once, at any time after its call. Three rules keep
// the search small, and none of them loses a linearization:
// 1. A read that is valid in the current state is taken at once.
// 2. Equal operations in doubt take effect in the order of their calls.
// 3. A configuration is skipped if an earlier one had the same completed operations and state, and
//    had used only a subset of its operations in doubt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

namespace dynakv::linearizability {

/// From best to worst. `undecided`: the search reached its bound, which proves nothing.
enum class Verdict : std::uint8_t { linearizable, undecided, violated };

/// Equal states have equal numbers. The initial state is 0.
using StateNumber = std::size_t;

struct Interval {
  std::int64_t called = 0;
  /// Nothing if the operation is in doubt.
  std::optional<std::int64_t> returned;
  /// It changes no state, whatever the state is.
  bool is_read = false;
  /// Operations in doubt with the same number are interchangeable.
  std::size_t input_number = 0;
};

/// The state after the operation with this index; nothing if it would have had another result.
using Transition = std::function<std::optional<StateNumber>(StateNumber state, std::size_t index)>;

struct SearchResult {
  struct Step {
    std::size_t index = 0;
    StateNumber state_after = 0;
  };

  Verdict verdict = Verdict::linearizable;
  /// Of a violation: a valid order with the most completed operations that the search found, and
  /// the completed operations of which one would have to follow.
  std::vector<Step> longest_order;
  std::vector<std::size_t> stuck;
};

/// `step_count_max` bounds the time and the memory. REQUIRES: no operation returns before its call.
SearchResult search(std::span<const Interval> operations, const Transition& transition,
                    std::uint64_t step_count_max);

}  // namespace dynakv::linearizability
