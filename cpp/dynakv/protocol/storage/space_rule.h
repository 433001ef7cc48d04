// What a full disk still takes (I22). Every write of an object or hint follows this rule, whether
// it comes from a client, a coordinator, a repair or a proposer.
//
// A write that adds data is refused, also if it replaces as much: the old value keeps its space
// until a compaction. Other writes use the reserve. Any large write, such as a set without one of
// its members, must also fit in the store's spare space, whether or not the disk counts as full.
#pragma once

#include <cstddef>

#include "dynakv/base/result.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// A write of at most this size that adds no data is always stored.
inline constexpr std::size_t kSmallWriteBytes = 4096;

inline bool is_full(const Store& store) { return store.condition() == StoreCondition::disk_full; }

/// Only the space for the next flush is left. Erasing a record takes space until a compaction, so
/// garbage and tombstones must then stay.
inline bool is_at_floor(const Store& store) { return store.spare_space().last_resort_bytes == 0; }

inline bool fits_on_disk(const Store& store, std::size_t bytes) {
  return bytes <= kSmallWriteBytes || bytes <= store.spare_space().bytes;
}

/// Whether joining `incoming` gives a replica of a bucket of `kind` a value that it lacks.
bool adds_data(const KeyRef& key, ObjectKind kind, const Object& stored, const Object& incoming);

/// Errors: disk_full.
Status check_space(const Store& store, bool is_adding, std::size_t bytes);

}  // namespace dynakv
