// Frees the bytes of expired values in a replica or a hint, without a reap round.
//
// A sibling or a register keeps only its dot, and that result wins every join with the value. The
// deadline of a `crdt` object may have been extended on a node that cannot be reached, so its plain
// value becomes a *stub*: an entry with the same dot and timestamp, which loses a join with the
// full entry. An extension travels with its whole object, and so restores the value.
//
// A value that has replaced others becomes a stub only if the oldest of them was written after the
// node last gained or lost contact with a member. Otherwise an unreachable owner could extend a
// replaced value, and the join would leave only the stub. This keeps at most one value for each key
// that existed when the outage began. Integers and values below 16 bytes stay: little would be
// saved, and a counter needs its value beside its subtotals.
//
// A full owner may refuse the repair that makes copies equal, as reaping requires. A round then
// only confirms that every copy and hint of the key has expired, and turns all its entries into
// stubs, which the full owner accepts.
//
// Invariant: nothing becomes a stub that a node could extend without holding it (I32). Unless
// all members confirm the expiry, that rules out members, fields, and a value that has replaced one
// which such a node may hold.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/domain/object/object.h"

namespace dynakv {

/// What a node may free.
struct FreeingRule {
  WallTime expired_by;
  /// Since this Unix time, each member has been either reachable or unreachable throughout.
  std::int64_t steady_since_ms = 0;
  /// Every member has confirmed that it holds no extension of the key (Reaper).
  bool is_confirmed = false;
};

/// For each sibling, the Unix time from which its bytes can be freed; 0 if they never can.
std::vector<std::int64_t> freeing_times(const Object& object, const FreeingRule& rule);

inline bool is_due_by(std::int64_t freeing_time, WallTime wall) {
  return freeing_time != 0 && freeing_time <= wall.milliseconds;
}

/// Returns how many values were freed.
std::size_t free_expired(Object& object, const FreeingRule& rule);

/// It is a `crdt` object that had expired by this time, and has no later entry.
bool has_expired_whole(const Object& object, WallTime wall);

}  // namespace dynakv
