// The quorum read before a write that has a precondition, or goes to a `crdt` bucket. Nothing is
// stored while it lasts.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/requests/reads/read_phase.h"
#include "dynakv/protocol/requests/writes/pending_write.h"
#include "dynakv/protocol/requests/writes/write_plan.h"
#include "dynakv/protocol/routing/reachability.h"
#include "dynakv/protocol/storage/object_table.h"

namespace dynakv {

class PriorRead {
 public:
  struct Needs {
    const Identity& identity;
    const Reachability& peers;
    ObjectTable& objects;
  };

  /// Reads this node's replica, and asks the other owners for their digests.
  PriorRead(Now now, const Needs& needs, const WritePlan& plan, PendingWrite& write, Outbox& out);

  /// Each returns false if the node was not asked.
  bool add_reply(Now now, PendingWrite& write, const NodeId& from, ReplicaGetReply&& reply,
                 Outbox& out);
  bool add_error(Now now, PendingWrite& write, const NodeId& from, ErrorCode code);

  /// A best-effort read is also met when only stalled owners are left to wait for.
  QuorumState state() const;
  bool awaits_only_stalled() const;
  /// The write may continue with the answers so far.
  bool is_sufficient() const {
    return is_best_effort_ && (!needs_owner_ || phase_.tally().success_count() > 0);
  }
  /// See TypedWriter::erasable_until_ms. Zero unless every owner has answered.
  std::int64_t erasable_until_ms() const {
    return phase_.all_owners_answered() ? long_expired_ms_ : 0;
  }
  /// The answers of healthy owners nearby are missing, and would let the write erase something.
  bool is_worth_completing() const;
  const ReadPhase& answers() const { return phase_; }
  ErrorReply failure(bool timed_out) const;

 private:
  ReadPhase phase_;
  const Reachability& peers_;
  bool is_best_effort_;
  /// An overwrite must hear from a complete owner.
  bool needs_owner_;
  bool has_distant_owners_;
  /// No owner extends a deadline up to this Unix time after it has answered. Zero if the key has no
  /// entries, or if further nodes may coordinate it.
  std::int64_t long_expired_ms_ = 0;
};

}  // namespace dynakv
