// Scans of objects or hints that go round damage: one record that cannot be read must not hold up
// those behind it (B47).
#pragma once

#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// Where a scan begins, among records whose keys are `prefix` and an object_key().
struct ScanStart {
  Space space = Space::objects;
  /// Empty for objects; for the hints of an owner it is hint_key() without an object.
  Bytes prefix;
  /// Empty: the first of them.
  Bytes first;
  /// The first slot that is not wanted.
  std::uint32_t slot_end = kSlotCount;
};

struct ScannedPage {
  std::vector<std::pair<Bytes, Bytes>> records;
  /// Where the next page begins.
  Bytes next;
  /// Nothing is left before the end.
  bool is_last = false;
  /// Right before `next` is a slot with something that cannot be read; the rest of it was left out.
  bool has_damage = false;
};

/// The records up to the limit. Errors: storage, when the store serves no more.
Result<ScannedPage> scan_round_damage(Scanner& store, const ScanStart& from, ScanLimit limit);

/// From `first` up to and without `last`.
struct KeyRange {
  Bytes first;
  Bytes last;
};

/// The objects of these ranges, in this order and up to the limit.
ReadAhead reads_of_ranges(std::vector<KeyRange> ranges, ScanLimit limit);

/// Slots that one call of read_ahead() looks at.
inline constexpr std::size_t kSlotsAheadMax = 16;

/// Lets the store read these slots before their scans come: up to the limit, and in the first one
/// from `first` on, if that is within it.
void read_ahead(Store& store, const std::vector<std::uint32_t>& slots, BytesView first,
                ScanLimit limit);

/// Whether the bucket has any key or item. It looks for one in each slot, in one go.
/// Errors: corruption, storage.
Result<bool> has_objects_of(Scanner& store, BytesView bucket);

}  // namespace dynakv
