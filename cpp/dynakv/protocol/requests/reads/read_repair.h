// The read repair of one get (Dynamo §5): sends the joined object to the owners that lack it.
//
// A blocking repair fixes the object that the reply shows, and delays the reply until enough owners
// hold it. The final repair follows the reply, and includes the answers that came late.
//
// Invariant 1: a blocking repair is met when N-R+1 owners hold its object durably, so later quorum
// reads do not go back in time (I11). While the slot moves, N-R+1 of each group of owners must,
// because nodes that are one layout apart read different groups.
// Invariant 2: owners that agree are sent nothing (I19).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/domain/bucket/joint_quorum.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/long_links.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/requests/reads/pending_read.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class ReadRepairer {
 public:
  /// Shared by all reads of one coordinator.
  struct Shared {
    Identity& identity;
    ObjectTable& objects;
    ReapFence& fence;
    LongLinks& links;
    /// Owners that were sent what they lacked.
    std::uint64_t repaired_count = 0;
  };

  /// REQUIRES: `shared` outlives this object.
  explicit ReadRepairer(Shared& shared) : shared_(&shared) {}

  /// Starts a blocking repair of the present join, including its expired values.
  void begin_blocking(const PendingRead& read);
  /// Sends that object to the owners that are now known to lack it. The repair fails if too many of
  /// their disks are full.
  QuorumState continue_blocking(Now now, PendingRead& read, Outbox& out);
  /// Records the digest of an owner that is not read because the slot is moving.
  void note_other_owner(const NodeId& owner, const Hash128& digest) {
    other_digests_[owner] = digest;
  }

  /// Adds the owners that are known to need the final repair to the decision record.
  static void explain_plan(Now now, PendingRead& read);
  /// Sends the join to every owner that answered with less, except over a busy long link.
  void send_final(Now now, PendingRead& read, Outbox& out);
  bool has_sent_final() const { return stage_ == Stage::final; }
  bool is_finished() const { return has_sent_final() && unacknowledged_.empty(); }

  /// Returns false if the node was sent no repair.
  bool add_acknowledgement(Now now, PendingRead& read, const NodeId& from,
                           const ReplicaPutReply& reply);
  void add_error(const NodeId& from, ErrorCode code);
  /// Repeats the repair of an owner whose reap epoch was newer.
  void send_again(PendingRead& read, const NodeId& owner, std::uint64_t reap_epoch, Outbox& out);
  /// Repeats the repairs that owners may have refused for their old layout.
  void send_unacknowledged(const PendingRead& read, Outbox& out) const;

  std::size_t bytes() const { return shown_.size(); }

 private:
  enum class Stage : std::uint8_t { idle, blocking, final };

  /// Counts the owners that answered with `shown_` as holders. Returns the owners that lack it and
  /// have not been sent it.
  std::vector<NodeId> plan_blocking(const ReadPhase& phase);
  /// The owners that need `joined`, the final join of the phase.
  std::vector<NodeId> plan_final(const ReadPhase& phase, BytesView joined) const;
  void send(Now now, PendingRead& read, std::vector<NodeId> owners, const Bytes& object,
            Outbox& out);
  ReplicaPut put_of(const PendingRead& read, Bytes object) const;
  /// Whether enough owners of each group hold `shown_`.
  bool is_held_by(const QuorumGroups& groups) const;
  /// Whether too many owners have refused it for lack of disk space.
  bool lacks_space(const QuorumGroups& groups) const;
  bool was_sent_to(const NodeId& owner) const;
  bool is_holder(const NodeId& owner) const;
  void note_holder(const NodeId& owner);

  Shared* shared_;
  Stage stage_ = Stage::idle;
  /// The object of a blocking repair.
  Bytes shown_;
  Hash128 shown_digest_;
  std::vector<NodeId> holders_;
  std::vector<NodeId> full_;
  std::vector<NodeId> sent_;
  std::vector<NodeId> unacknowledged_;
  std::map<NodeId, Hash128> other_digests_;
};

}  // namespace dynakv
