// The persistent state of clears whose records are not all erased yet: it tells which stored
// records are hidden. ClearingStore maintains it, and offline tools read it.
//
//   "clearing/" bucket := version:u64 hidden:string damaged:string     slot sets: bits_of()
//   "kept/" ...        := version:u64
//
// A hidden slot holds only old records of the bucket, because it is erased before the first new
// write. If corruption or a large collection prevents that, the slot is also `damaged`, and each
// new record in it has a "kept/" marker with the version of the clear.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/store.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

struct PendingClear {
  LayoutVersion version{};
  SlotSet hidden;
  SlotSet damaged;
  /// In memory only: the hidden slots that the current pass has not tried yet.
  SlotSet scheduled;
  /// In memory only: where the erasure of a slot with many items goes on.
  std::map<Slot, Bytes> resume_at;
  bool is_unsaved = false;
};
/// By bucket.
using PendingClears = std::map<Bytes, PendingClear, std::less<>>;

Bytes encode_pending_clear(const PendingClear& clear);
/// Adds a "clearing/" record. Errors: corruption.
Status add_pending_clear(const ScanLimit::Record& record, PendingClears& clears);

/// The object key within the key of an object or a hint; nothing for other keys.
std::optional<ObjectKeyParts> parse_stored_key(Space space, BytesView store_key);

/// The prefix of the "kept/" markers of a bucket in a slot.
Bytes kept_prefix(BytesView bucket, Slot slot);
Bytes kept_key(const ObjectKeyParts& parts, Space space, BytesView store_key);
Bytes kept_value(LayoutVersion version);

/// Whether the record is from before a clear of its bucket. `store` needs only get().
/// Errors: corruption, storage.
template <typename AnyStore>
Result<bool> is_cleared(const PendingClears& clears, AnyStore& store, Space space, BytesView key) {
  const auto parts = parse_stored_key(space, key);
  if (!parts) return false;
  const auto clear = clears.find(parts->bucket);
  if (clear == clears.end() || !clear->second.hidden[to_number(parts->slot)]) return false;
  if (!clear->second.damaged[to_number(parts->slot)]) return true;
  const auto marker = store.get(Space::node_state, kept_key(*parts, space, key));
  if (!marker) return fail(marker.error());
  return *marker != kept_value(clear->second.version);
}

}  // namespace dynakv
