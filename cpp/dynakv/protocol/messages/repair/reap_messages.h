// The messages by which members agree to remove tombstones (Reaper).
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/protocol/messages/envelope.h"

namespace dynakv {

/// What Reaper asks of every member, one after the other.
enum class ReapStage : std::uint8_t { ask = 0, seal = 1, drop = 2 };

/// An object that shows nothing any more: a tombstone, or values whose lifetime has ended. Or one
/// that lives on, with a context that is longer than it need be.
struct ReapItem {
  /// Empty in a request if it is that of the item before.
  Bytes bucket;
  Bytes key;
  /// digest_of_object().
  Hash128 object;
  /// Of the object.
  Context context;
  bool lives_on = false;
  /// Set instead of the three above for an expired `crdt` key, while a full owner may refuse the
  /// repair that would make its copies equal. If all copies had expired by this Unix time, their
  /// entries become stubs. A tombstone could remove a deadline, and leave another copy's entries.
  std::int64_t expired_by_ms = 0;
};

/// The first owner of some keys asks every member, itself included, to let their tombstones be
/// forgotten, or their contexts be shortened.
struct ReapRequest {
  LayoutStamp layout;
  std::uint64_t round = 0;
  ReapStage stage = ReapStage::ask;
  /// Nothing for `seal`.
  std::vector<ReapItem> items;
};

struct ReapReply {
  std::uint64_t epoch = 0;
  /// The sender takes part in the round.
  bool is_agreed = false;
  /// Places of items that the sender still needs as they are.
  std::vector<std::uint16_t> blocked;
};

}  // namespace dynakv
