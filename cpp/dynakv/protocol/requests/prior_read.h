// The quorum read before a write that has a precondition, or goes to a `crdt` bucket. Nothing is
// stored while it lasts.
#pragma once

#include <cstddef>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/requests/pending_write.h"
#include "dynakv/protocol/requests/read_phase.h"
#include "dynakv/protocol/requests/write_plan.h"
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
  const ReadPhase& answers() const { return phase_; }
  ErrorReply failure(bool timed_out) const;

 private:
  ReadPhase phase_;
  const Reachability& peers_;
  bool is_best_effort_;
  /// An overwrite must hear from a complete owner.
  bool needs_owner_;
};

}  // namespace dynakv
