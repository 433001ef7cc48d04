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

  /// A best-effort read does not fail: it is met when no owner is left to wait for.
  QuorumState state() const;
  bool is_best_effort() const { return is_best_effort_; }
  const ReadPhase& answers() const { return phase_; }
  ErrorReply failure(bool timed_out) const;

 private:
  ReadPhase phase_;
  bool is_best_effort_;
};

}  // namespace dynakv
