// This node's replicas of strong partitions. Every record, whether it is a vote, an effect or a
// repair, is stored through this class.
//
// Invariant 1: a record is replaced only by one with a higher stamp. Invariant 2: when two heads
// meet and one names the other's effects as its base, those effects are applied first. So repair
// can spread votes like any record, and never discards the only copy of decided effects. Invariant
// 3: a record that cannot be read makes its slot incomplete.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/domain/strong/head.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/protocol/containers/records.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/strong/applied_table.h"
#include "dynakv/protocol/strong/voter_state.h"

namespace dynakv::strong {

/// The record of a head, decoded.
struct HeadRecord {
  Stamp stamp = 0;
  Head head;
  /// Of a partition that is a single key.
  Value value;
};

class PartitionStore {
 public:
  struct Dependencies {
    Store& store;
    ObjectTable& objects;
    AppliedTable& applied;
    VoterState& voter;
  };
  /// Registers itself for the table's merges.
  explicit PartitionStore(const Dependencies& dependencies);
  PartitionStore(const PartitionStore&) = delete;
  PartitionStore& operator=(const PartitionStore&) = delete;

  /// Empty for an absent record. Errors: corruption, after which the record is absent; storage.
  Result<Bytes> load(const KeyRef& key);
  Result<HeadRecord> load_head(const KeyRef& head);
  /// The records of items, tombstones included, by name. Errors: corruption, storage.
  Result<ScanResult> scan(const KeyRef& head, const NameRange& range, ScanLimit limit);
  const Store& store() const { return uses_.store; }
  /// Whether a copy of this record fits on the disk. merge() itself does not check that.
  bool has_space_for(const KeyRef& key, BytesView encoded) const {
    return uses_.objects.check_space(key, ObjectKind::strong, encoded).has_value();
  }

  /// Errors: corruption, if `encoded` is malformed; storage.
  Status merge(const KeyRef& key, BytesView encoded);
  /// Applies the effects of the stored head if they have this ID. Errors: corruption, storage.
  Status learn(const KeyRef& head, Stamp decided);

  Stamp applied(const KeyRef& head) { return uses_.applied.of(head); }
  void prove(const KeyRef& head, Stamp applied) { uses_.applied.prove(head, applied); }
  /// Whether the replica has all effects up to this one.
  bool is_whole(const KeyRef& head, Stamp base) { return base == 0 || applied(head) >= base; }
  /// Whether no head that this replica holds or may still accept can undo the item's tombstone.
  /// If not, the replica catches up.
  bool may_reap(const KeyRef& item, Stamp tombstone);
  void end_step() { reaped_head_.reset(); }

  /// The replica should be compared with another one (PartitionCopier). Dropped if too many wait.
  void note_lagging(const KeyRef& head);
  std::optional<PartitionName> take_lagging();
  bool has_lagging() const { return !lagging_.empty(); }

 private:
  /// Handles a record that cannot be read.
  Error lose(const KeyRef& key, Error error);
  Status store_if_newer(const KeyRef& key, BytesView encoded);
  Status merge_head(const KeyRef& key, BytesView encoded);
  Status apply(const KeyRef& key, const Head& head);

  struct HeadStamps {
    PartitionName name;
    Stamp stamp = 0;
    Stamp base = 0;
  };

  Dependencies uses_;
  /// What may_reap() has last read in this step. A head can be large, and so can its tombstones'
  /// number.
  std::optional<HeadStamps> reaped_head_;
  std::set<PartitionName> lagging_;
};

}  // namespace dynakv::strong
