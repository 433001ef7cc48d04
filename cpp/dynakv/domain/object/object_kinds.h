// The behaviour of each kind of object, and conversion between kinds.
//
// Other code asks for a named property and never infers one kind from the absence of another. The
// switches here have no default, so a new ObjectKind does not compile (-Werror=switch) until it is
// handled.
//
// A bucket receives its conflict policy through a layout, and nodes adopt layouts at different
// times. A write that is acknowledged under the previous layout leaves an object of the previous
// kind, in replicas and in hints. Such an object is valid: it is replicated and repaired unchanged,
// and converted when a client reads it, a write changes it, or it meets an object of the new kind.
// Converting late matters, because only objects of one kind can tell which values were deleted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "dynakv/domain/object/object.h"

namespace dynakv {

/// How two versions of an object are joined.
enum class JoinRule : std::uint8_t {
  /// A value survives unless the other version's context covers its dot. A delete leaves only the
  /// context, which records the whole history of the key.
  causal,
  /// The write with the highest (timestamp, dot) survives, and a delete is such a write. The
  /// context holds only that write's dot.
  latest_timestamp,
  /// The whole object with the highest stamp survives (domain/strong/record.h).
  highest_stamp,
};

struct KindTraits {
  /// The value of the bucket property `conflict`.
  std::string_view name;
  JoinRule join_rule = JoinRule::causal;
  /// A write replaces exactly what the client's context covers. Otherwise its effect depends on the
  /// coordinator's state or clock, so it must not be applied after its deadline (I28).
  bool writes_by_context = false;
  /// Clients remember what they read and wrote, for read-your-writes and monotonic reads (I12).
  bool has_sessions = false;
  /// A write is refused if it would exceed the limits on the number and size of siblings.
  bool limits_siblings = false;
  /// Reaping removes tombstones and shortens long contexts. REQUIRES: the join rule uses no clock.
  bool is_reaped = false;
  /// Siblings are entries of a counter, set or map (entry.h), and writes are operations on them. A
  /// write that may have been applied is retried only under a receipt.
  bool has_entries = false;
};

/// The name is empty for a number that is not an ObjectKind.
constexpr KindTraits traits_of(ObjectKind kind) {
  switch (kind) {
    case ObjectKind::siblings:
      return {.name = "siblings",
              .join_rule = JoinRule::causal,
              .writes_by_context = true,
              .has_sessions = true,
              .limits_siblings = true,
              .is_reaped = true};
    case ObjectKind::last_write_wins:
      return {.name = "lww",
              .join_rule = JoinRule::latest_timestamp,
              .writes_by_context = false,
              .has_sessions = false,
              .limits_siblings = false,
              .is_reaped = false};
    case ObjectKind::crdt:
      return {.name = "crdt",
              .join_rule = JoinRule::causal,
              .writes_by_context = false,
              .has_sessions = false,
              .limits_siblings = false,
              .is_reaped = true,
              .has_entries = true};
    case ObjectKind::strong:
      return {.name = "strong",
              .join_rule = JoinRule::highest_stamp,
              .writes_by_context = false,
              .has_sessions = false,
              .limits_siblings = false,
              .is_reaped = true,
              .has_entries = true};
  }
  return {};
}

/// Whether the context of such an object records all writes and deletes of the key.
constexpr bool is_causal(ObjectKind kind) {
  switch (traits_of(kind).join_rule) {
    case JoinRule::causal:
      return true;
    case JoinRule::latest_timestamp:
    case JoinRule::highest_stamp:
      return false;
  }
  return false;
}

/// Whether a stored byte is an ObjectKind. Kinds are numbered from zero without gaps.
constexpr bool is_object_kind(std::uint8_t number) {
  return !traits_of(static_cast<ObjectKind>(number)).name.empty();
}

std::optional<ObjectKind> object_kind_named(std::string_view name);
/// All names for an error message: "'siblings', 'lww', 'crdt' or 'strong'".
std::string object_kind_names();

/// The object's values in an object of `kind`. Of several siblings, a register keeps the latest.
/// Values become plain values in a `crdt` object; its entries become values one by one. A `strong`
/// object loses its head. No replica is ever converted to or from that kind.
Object as_kind(ObjectKind kind, Object object);

/// Joins `other` into `object`, both of a bucket of `kind`. They are converted only if their kinds
/// differ.
void join_as(ObjectKind kind, Object& object, const Object& other);

}  // namespace dynakv
