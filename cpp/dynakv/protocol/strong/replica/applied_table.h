// For each partition with items, up to which effects this node's replica is whole.
//
// Repair delivers records one by one, so a replica can hold any mixture of versions. Its *applied*
// stamp promises that it holds every effect up to that one, or a later version of the record. A
// replica that has missed effects keeps applying new ones and remembers that unbroken run, so one
// copy makes it whole however fast the partition changes.
//
// These records describe one replica, and are never repaired or moved.
//
//   record := applied:varint run_base:varint run_end:varint
#pragma once

#include <functional>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/strong/stamp.h"
#include "dynakv/protocol/messages/replication/strong_messages.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv::strong {

class AppliedTable {
 public:
  explicit AppliedTable(Store& store) : store_(store) {}

  /// Zero if there is no readable record, which promises nothing.
  Stamp of(const KeyRef& head) { return load(key_of(head)).applied; }
  EffectsRun unbroken_run(const KeyRef& head) {
    const State state = load(key_of(head));
    return {state.run_base, state.run_end};
  }
  /// Whether the replica is whole up to these effects, or they are the last of its unbroken run.
  bool has_effects(const KeyRef& head, Stamp id);
  /// The effects `id`, which follow the effects `base`, were stored in this step.
  void note_effects(const KeyRef& head, Stamp base, Stamp id);
  /// A copy has shown that the replica is whole up to this stamp.
  void prove(const KeyRef& head, Stamp applied);

  /// Errors: corruption, storage.
  Result<std::vector<AppliedMark>> marks_of(Slot slot);
  /// Withdraws the promise for the partitions of these keyspaces and slots.
  void forget(const SlotSet& slots, const std::function<bool(BytesView keyspace)>& is_chosen);
  /// A clear erases this head. The mark stays if it belongs to a later partition of that name.
  static void forget_cleared(Store& store, BytesView store_key, BytesView head_record);

 private:
  struct State {
    Stamp applied = 0;
    /// The effects after `run_base` up to `run_end` are stored; both zero if there is no such run.
    Stamp run_base = 0;
    Stamp run_end = 0;
  };

  static Bytes key_of(const KeyRef& head);
  State load(BytesView key);
  void save(BytesView key, State state);

  Store& store_;
};

}  // namespace dynakv::strong
