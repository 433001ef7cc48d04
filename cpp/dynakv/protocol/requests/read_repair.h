// The read repair of one get (Dynamo §5): decides which owners need the joined object, and tracks
// which of them have it. It performs no I/O; GetCoordinator sends the repairs.
//
// A blocking repair fixes the object that the reply shows and delays the reply until enough owners
// hold it (I11). A background repair sends the final join after the reply.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/bucket/joint_quorum.h"
#include "dynakv/protocol/requests/read_phase.h"

namespace dynakv {

class ReadRepairTracker {
 public:
  /// Starts a blocking repair of the object that the reply shows, including its expired values.
  void begin_blocking(Bytes object);
  /// That object; empty before begin_blocking().
  const Bytes& shown() const { return shown_; }
  /// Records the digest of an owner that is not read because the slot is moving.
  void note_other_owner(const NodeId& owner, const Hash128& digest) {
    other_digests_[owner] = digest;
  }
  /// Counts the owners that answered with shown() as holders. Returns the owners that lack it and
  /// have not been sent it.
  std::vector<NodeId> plan_blocking(const ReadPhase& phase);
  /// Whether enough owners of each group hold shown().
  bool is_held_by(const QuorumGroups& groups) const;
  bool is_held_by_all(const ShortList<NodeId>& owners) const {
    return std::ranges::all_of(owners, [this](const NodeId& owner) { return is_holder(owner); });
  }
  bool has_met_full_disk() const { return !full_.empty(); }
  /// Whether too many owners have refused it for lack of disk space.
  bool lacks_space(const QuorumGroups& groups) const;

  /// The owners that need `joined`, the final join of the phase.
  std::vector<NodeId> plan_background(const ReadPhase& phase, BytesView joined) const;

  /// A repair was sent to another node.
  void note_sent(const NodeId& owner);
  /// The coordinator repaired its own replica, or failed to.
  void note_local_repair(const NodeId& self, bool is_stored);
  void note_holder(const NodeId& owner);
  void note_full(const NodeId& owner) { full_.push_back(owner); }
  /// The owner acknowledged its repair, or never will.
  void note_finished(const NodeId& owner) { std::erase(unacknowledged_, owner); }

  bool was_sent_to(const NodeId& owner) const {
    return std::ranges::find(sent_, owner) != sent_.end();
  }
  bool has_sent_any() const { return !sent_.empty(); }
  const std::vector<NodeId>& unacknowledged() const { return unacknowledged_; }

 private:
  bool is_holder(const NodeId& owner) const {
    return std::ranges::find(holders_, owner) != holders_.end();
  }

  Bytes shown_;
  Hash128 shown_digest_;
  std::vector<NodeId> holders_;
  std::vector<NodeId> full_;
  std::vector<NodeId> sent_;
  std::vector<NodeId> unacknowledged_;
  std::map<NodeId, Hash128> other_digests_;
};

}  // namespace dynakv
