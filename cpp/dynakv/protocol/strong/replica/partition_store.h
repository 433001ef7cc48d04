// This node's replicas of strong partitions. Every record, whether it is a vote, an effect or a
// repair, is stored through this class.
//
// A step whose only changes are the effects of a stored head is not synced, and nothing waits for
// it, because that head still holds them. The step that replaces the head is synced, and a reap
// round syncs first. Such a step takes no number, so its loss is no rollback. Pages and opens may
// report an unsynced applied stamp, which is a fact about decisions.
//
// Effects of more than 8,192 units, or 2,048 if they exceed 2 MiB, are applied in slices, during
// which the owner neither votes nor proposes for the partition.
// - The applied stamp moves with the last slice, and a lost record ends the slices.
// - A lagging owner does not apply the last effects of its run again, or each repetition of the
//   next head would restart the slices.
// - A head that arrives by another route and names these effects as its base has the rest applied
//   at once.
//
// Invariant 1: a record is replaced only by one with a higher stamp. Invariant 2: when two heads
// meet and one names the other's effects as its base, those effects are applied first. So repair
// can spread votes like any record, and never discards the only copy of decided effects. Invariant
// 3: a record that cannot be read makes its slot incomplete.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/domain/strong/head.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/protocol/containers/records.h"
#include "dynakv/protocol/storage/clearing_store.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/strong/replica/applied_table.h"
#include "dynakv/protocol/strong/replica/item_scanner.h"
#include "dynakv/protocol/strong/replica/recent_changes.h"
#include "dynakv/protocol/strong/replica/voter_state.h"

namespace dynakv::strong {

/// The record of a head, decoded.
struct HeadRecord {
  Stamp stamp = 0;
  Head head;
  /// Of a partition that is a single key.
  Value value;
};

struct HeadStamps {
  Stamp stamp = 0;
  Stamp base = 0;
};

class PartitionStore {
 public:
  struct Dependencies {
    ClearingStore& store;
    ObjectTable& objects;
    AppliedTable& applied;
    VoterState& voter;
    const StrongOptions& options;
  };
  /// Registers itself for the table's merges.
  explicit PartitionStore(const Dependencies& dependencies);
  PartitionStore(const PartitionStore&) = delete;
  PartitionStore& operator=(const PartitionStore&) = delete;

  /// Empty for an absent record. Errors: corruption, after which the record is absent; storage.
  Result<Bytes> load(const KeyRef& key);
  Result<HeadRecord> load_head(const KeyRef& head);
  Result<HeadStamps> load_stamps(const KeyRef& head);
  ItemScanner& items() {
    follow_losses();
    return items_;
  }
  RecentChanges& recent_changes() { return recent_; }
  const Store& store() const { return uses_.store; }
  /// Whether a copy of this record fits on the disk. merge() itself does not check that.
  bool has_space_for(const KeyRef& key, BytesView encoded) const {
    return uses_.objects.check_space(key, ObjectKind::strong, encoded).has_value();
  }

  /// Errors: corruption, if `encoded` is malformed; storage.
  Status merge(const KeyRef& key, BytesView encoded);
  /// The same for a proposed head, which waits until the effects before it are applied. Further
  /// errors: not_ready, if it must be proposed again for that reason.
  Status merge_vote(const KeyRef& head, BytesView encoded);
  /// Applies the effects of the stored head if they have this ID, or begins to if they are large.
  /// Errors: corruption, storage.
  Status learn(const KeyRef& head, Stamp decided);
  bool is_applying(const KeyRef& head) { return find_unapplied(head) != unapplied_.end(); }
  bool has_slices() const { return !unapplied_.empty(); }
  /// Goes on with large effects, those of each partition in turn.
  void apply_slice();

  Stamp applied(const KeyRef& head) { return uses_.applied.of(head); }
  EffectsRun unbroken_run(const KeyRef& head) { return uses_.applied.unbroken_run(head); }
  void prove(const KeyRef& head, Stamp applied) { uses_.applied.prove(head, applied); }
  /// Whether the replica has all effects up to this one.
  bool is_whole(const KeyRef& head, Stamp base) { return base == 0 || applied(head) >= base; }
  /// Whether no head that this replica holds or may still accept can undo the item's tombstone.
  /// If not, the replica catches up.
  bool may_reap(const KeyRef& item, Stamp tombstone);
  /// Whether all changes of the step are effects that a stored head still holds. They can be
  /// applied again, so the step needs no sync.
  bool is_step_redoable() const;
  void end_step();

  /// The replica should be compared with others (PartitionCopier), until it has the base of its
  /// head and the effects `wanted`. Dropped if too many wait.
  void note_lagging(const KeyRef& head, Stamp wanted = 0);
  const std::map<PartitionName, Stamp>& lagging() const { return lagging_; }
  /// REQUIRES: there is one.
  std::pair<PartitionName, Stamp> take_lagging();

 private:
  /// The decided effects of a stored head, which are stored up to the offset.
  struct Unapplied {
    Unapplied(const Effects& effects, std::size_t stored_bytes)
        : base(effects.base),
          id(effects.id),
          item_count(effects.item_count),
          encoded(effects.encoded),
          offset(stored_bytes) {}

    Stamp base;
    Stamp id;
    std::uint64_t item_count;
    Bytes encoded;
    std::size_t offset;
  };
  using UnappliedMap = std::map<PartitionName, Unapplied>;

  /// Drops what a lost record or a new layout has made void.
  void follow_losses();
  UnappliedMap::iterator find_unapplied(const KeyRef& head);
  /// Handles a record that cannot be read.
  Error lose(const KeyRef& key, Error error);
  /// Valid as long as the place. Errors: those of load().
  Result<HeadView> view(ObjectTable::Place& place);
  Status store_if_newer(const KeyRef& key, BytesView encoded);
  Status merge_head(const KeyRef& key, BytesView encoded, bool may_wait);
  /// Stores about this much of the effects, and leaves the rest to apply_slice().
  Status apply(const KeyRef& key, Unapplied effects, std::size_t work);
  /// The same for those of the stored head.
  Status apply_stored(const KeyRef& key, Unapplied effects, std::size_t work);

  Dependencies uses_;
  /// What may_reap() has last read in this step. A head can be large, and so can its tombstones'
  /// number.
  std::optional<std::pair<PartitionName, HeadStamps>> reaped_head_;
  std::map<PartitionName, Stamp> lagging_;
  ItemScanner items_{uses_.store, uses_.objects, uses_.options.records};
  RecentChanges recent_{uses_.options};
  UnappliedMap unapplied_;
  PartitionName last_sliced_;
  std::uint64_t revision_ = 0;
  /// ClearingStore::change_count() when the step began, and what apply_stored() has added.
  std::uint64_t earlier_change_count_ = 0;
  std::uint64_t redoable_count_ = 0;
};

}  // namespace dynakv::strong
