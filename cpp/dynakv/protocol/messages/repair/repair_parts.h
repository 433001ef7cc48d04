// Parts that several repair messages share.
#pragma once

#include <compare>
#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/object/context.h"

namespace dynakv {

/// A place between objects in the order in which a node walks over its own: by slot, bucket, token
/// of the key, and key. Empty bucket and key: the place before the slot's first object.
struct ObjectCursor {
  /// kSlotCount: behind all objects.
  std::uint16_t slot = 0;
  /// Otherwise, the place behind this object.
  Bytes bucket;
  Bytes key;
};

struct SlotRange {
  std::uint16_t first = 0;
  /// The first slot behind it.
  std::uint16_t end = 0;
};

struct RecoveryRecord {
  Bytes bucket;
  Bytes key;
  Bytes object;
};

/// What reaped tombstones had seen, for the keys that share one record (ReapFence).
struct ForgottenCell {
  std::uint32_t cell = 0;
  Context context;
};

/// An object of a range, in few bytes: enough to tell two of one range apart.
struct ObjectMark {
  std::uint32_t key = 0;
  std::uint64_t state = 0;

  auto operator<=>(const ObjectMark&) const = default;
};

/// The objects of a large leaf whose store keys are in [first, last). An empty `first` means the
/// whole leaf, and an empty `last` its end.
struct LeafPart {
  Bytes first;
  Bytes last;
  /// The request has `digest` instead of marks. LeafPage::is_cut says that the part differs.
  bool is_summary = false;
  std::uint64_t digest = 0;
};

}  // namespace dynakv
