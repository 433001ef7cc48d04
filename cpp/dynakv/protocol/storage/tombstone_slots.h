// The slots in which there may be something for Reaper, so that it need not look everywhere.
//
// A slot is noted with the first tombstone in it, with values whose lifetime ends some day, and
// with contexts that have grown long. It is forgotten when a whole look at it found none of these.
// That is stored: a start knows where to look.
//
// Invariant: what needs_reaping() lies only in noted slots.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "dynakv/base/result.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/storage/reap_candidates.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class TombstoneSlots {
 public:
  TombstoneSlots(Store& store, const ReapOptions& options) : store_(store), options_(options) {}

  /// Errors: corruption, storage.
  Status load();

  /// The context, or a `crdt` object's list of reset marks, is worth shortening.
  bool has_long_context(const ObjectOutline& object) const;
  /// The object shows nothing, or has stubs, values that will expire, or a long context.
  bool needs_reaping(const ObjectOutline& object) const;

  /// An object of the slot was stored.
  void note(Slot slot, BytesView store_key, const ObjectOutline& object);
  void forget(Slot slot);

  ReapCandidates& candidates() { return candidates_; }
  bool is_empty() const { return slots_.empty(); }
  /// The first noted slot from this number on.
  std::optional<Slot> next(std::uint32_t from) const;
  /// The same among those in which some object may be due at this time; see ReapCandidates.
  std::optional<Slot> next_due(std::uint32_t from, std::int64_t time) const;
  /// A whole look at the slot has found nothing that is due before this time.
  void note_quiet(Slot slot, std::int64_t until);

 private:
  void add(Slot slot, BytesView store_key, const ObjectOutline& object);

  Store& store_;
  const ReapOptions& options_;
  /// By noted slot: none of its objects is due earlier.
  std::map<std::uint16_t, std::int64_t> slots_;
  ReapCandidates candidates_{options_.candidate_bytes};
};

}  // namespace dynakv
