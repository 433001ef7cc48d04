// Write IDs, and the markers by which a retry voids its earlier attempts (I45).
//
// A marker takes 15 bytes, and a write that is not retried takes none.
// - A marker is in every context that covers its attempt's dot, also in those of clients. Their
//   next write thus voids the earlier attempts on a node that the retry has not reached.
// - A reap round drops the markers of a key, since it proves that nothing holds a void value. So
//   clients compare contexts without them, and those of release 0.5.0, which do not, receive none.
// - A context of 128 entries gets no marker: that of a key that never rests is never shortened.
// - `lww` objects get none. They keep only the winning dot, and the retry has the later timestamp.
//
//   write_id := write:56 is_new_name:1 attempt:7       from the highest bit to the lowest
//   marker   := the version vector entry (write << 8, 2^48 + attempt)
//
// A sibling is void if its object's context has the marker of a later attempt of its write. No
// actor counts to 2^48, so a marker can be told from an event. Earlier releases choose all 64 bits
// of an ID at random, make no markers, and keep those of others as unknown actors.
#pragma once

#include <algorithm>
#include <cstdint>

#include "dynakv/domain/object/context.h"
#include "dynakv/domain/object/hybrid_clock.h"

namespace dynakv {

/// The highest attempt number, and the bits of an ID that hold it.
inline constexpr std::uint64_t kLastAttempt = 0x7f;
/// In the ID of a member or field: its write added that name.
inline constexpr std::uint64_t kNewName = 0x80;
inline constexpr std::uint64_t kMarkerOrigin = std::uint64_t{1} << 48;

/// What the IDs of all attempts of a write share. It is also the ID of the first one.
constexpr std::uint64_t write_of(std::uint64_t id) { return id & ~(kNewName | kLastAttempt); }
/// How many earlier attempts may have been applied.
constexpr std::uint64_t attempt_number(std::uint64_t id) { return id & kLastAttempt; }
/// The ID that the attempt's request had.
constexpr std::uint64_t attempt_of(std::uint64_t id) { return id & ~kNewName; }

constexpr Dot marker_of(std::uint64_t id) {
  return {ActorId{write_of(id)}, kMarkerOrigin + attempt_number(id)};
}

constexpr bool is_marker(const Dot& entry) {
  return entry.counter - kMarkerOrigin <= kLastAttempt &&
         write_of(to_number(entry.actor)) == to_number(entry.actor);
}

inline bool has_markers(const Context& context) {
  return std::ranges::any_of(context.vector().entries(), is_marker);
}

/// The context's marker for any attempt of the write. Its counter is zero if there is none.
inline Dot marker_in(const Context& context, std::uint64_t id) {
  const ActorId actor = marker_of(id).actor;
  const Dot found{actor, context.vector().counter_of(actor)};
  return is_marker(found) ? found : Dot{actor, 0};
}

inline bool is_void(std::uint64_t id, const Context& context) {
  return marker_in(context, id).counter > marker_of(id).counter;
}

/// What one attempt has stored: enough for the next one to adopt it after its values are gone.
struct StoredAttempt {
  /// Of its value, or of its last entry. The counter is zero if it has stored neither.
  Dot dot;
  /// Only in a register.
  HybridTime written_at;
  /// The members or fields whose names were new.
  std::uint32_t added_count = 0;

  bool is_known() const { return dot.counter != 0; }
  void add(const Dot& at, HybridTime stamp, std::uint64_t id) {
    dot = at;
    written_at = stamp;
    added_count += (id & kNewName) != 0 ? 1 : 0;
  }
  bool operator==(const StoredAttempt&) const = default;
};

}  // namespace dynakv
