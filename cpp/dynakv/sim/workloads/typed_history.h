// I30, I31, I32: checks what clients were told about one counter or set against each other.
//
// The n-th increment of a counter adds 4^n, so a value identifies the increments in it and exposes
// one that was counted twice or subtracted twice. A reset returns the value that it removed, which
// identifies the increments that it observed. Nothing here looks at entries, dots or contexts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/base/time.h"

namespace dynakv::checks {

inline constexpr int kIncrementsPerCounter = 30;
inline constexpr int kMembersPerSet = 3;

constexpr std::int64_t amount_of_increment(int index) { return std::int64_t{1} << (2 * index); }

struct TypedRecord {
  enum class Kind : std::uint8_t {
    increment,
    reset,
    /// A delete with the context of an earlier read.
    reset_by_context,
    expire,
    add,
    remove,
    read,
    /// The join of all replicas and hints. It reflects every acknowledged operation, strict or not.
    joined_state,
  };
  enum class Outcome : std::uint8_t { in_doubt, acknowledged, failed };

  Kind kind = Kind::read;
  /// The index of the increment or member. A set's reset removes all members.
  int item = 0;
  Instant begun;
  /// When the reply came; for an operation in doubt, the last time at which it may be applied.
  Instant ended;
  Outcome outcome = Outcome::in_doubt;
  /// Its quorums intersect those of every other such operation.
  bool is_strict = false;
  /// A counter's value, or a bit for each member of a set.
  std::optional<std::int64_t> shown;
  /// How many replies had come when it ended. Several may come at one instant.
  std::uint64_t reply_count = 0;
  /// Of a reset by context: the value that its read returned.
  std::int64_t observed = 0;
  /// Of an expire: an increment that begins later is past its deadline on every clock.
  Instant passed_at = Instant::far_future();
  /// Of an expire: its coordinator found the key absent or expired, and changed nothing.
  bool has_missed = false;
};

/// Each returns a description of the first violation, or an empty string.
std::string check_counter_history(const std::vector<TypedRecord>& records);
std::string check_set_history(const std::vector<TypedRecord>& records);

}  // namespace dynakv::checks
