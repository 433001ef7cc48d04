// Decides what a restore writes for a key, from the key in the backup and in the cluster.
//
// Stored dots are never written again. A tombstone that covers them would hide the values until it
// is reaped, and after that they would return beside newer values. Each value becomes a new event
// of an actor that only this restore uses, and keeps its content type, timestamp and expiry. The
// events are sent as a merge, so the siblings of a key arrive together and a retry is harmless.
//
// REQUIRES: one instance plans each key at most once.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "dynakv/base/types.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

enum class RestoreOutcome : std::uint8_t {
  restored,
  /// The key has the values of the backup.
  unchanged,
  /// The key has other values, which stay.
  skipped,
  /// All values in the backup have expired.
  expired,
};

struct RestorePlan {
  RestoreOutcome outcome = RestoreOutcome::restored;
  /// Encoded objects to merge; several only if the siblings exceed the size of one request.
  std::vector<Bytes> objects;
  std::size_t sibling_count = 0;
};

/// What a reader sees of `saved`, for a bucket of another kind. Of several siblings, only a
/// `siblings` bucket keeps more than the latest; without data types, a counter becomes its digits.
/// Nothing if the kind cannot hold the key: it is a set or a map.
std::optional<Object> converted(ObjectKind kind, const Object& saved, WallTime wall);
/// Whether converted() drops a value.
bool loses_siblings(ObjectKind kind, const Object& saved, WallTime wall);

class RestoreWrites {
 public:
  /// `seed` must be random: it determines the actors.
  RestoreWrites(std::uint64_t seed, bool overwrite)
      : seed_(seed), overwrite_(overwrite), counters_(kSlotCount) {}

  /// `saved` has the kind of the bucket, and `current` is the result of a quorum read.
  RestorePlan plan(Slot slot, const Object& saved, const Object& current, WallTime wall);

  /// `current` is a read after the merge of `sibling_count` siblings. If a concurrent write stands
  /// beside them, returns the encoded object whose merge removes them again.
  std::optional<Bytes> retraction(Slot slot, std::size_t sibling_count, const Object& current,
                                  WallTime wall) const;

 private:
  ActorId actor_of(Slot slot) const;
  Sibling next_event(Slot slot, const Payload& payload);
  RestorePlan plan_typed(Slot slot, const Object& saved, Object current, WallTime wall);
  Bytes register_object(Slot slot, const Payload& payload, const Object& current);

  const std::uint64_t seed_;
  const bool overwrite_;
  /// By slot: like a node, a restore has one actor and one counter for all keys of a slot.
  std::vector<std::uint64_t> counters_;
};

}  // namespace dynakv
