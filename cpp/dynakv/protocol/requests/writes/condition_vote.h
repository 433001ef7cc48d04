// Decides whether a conditional write to a siblings bucket has won (I48): a majority of the owners
// must hold it, and must have held no rival before (domain/object/premise.h).
//
// Invariant 1: a fallback never counts. Invariant 2: an incomplete replica counts only while its
// slot moves to it, beside a majority of the owners that are read.
#pragma once

#include <utility>

#include "dynakv/domain/object/object.h"
#include "dynakv/domain/object/premise.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/rivalry.h"
#include "dynakv/protocol/routing/replication.h"
#include "dynakv/protocol/routing/route.h"

namespace dynakv {

/// Whether the write has a condition that it may not skip, in a bucket that keeps siblings.
inline bool needs_vote(const WriteRequest& request, ObjectKind kind) {
  return (request.precondition == Precondition::if_absent ||
          (request.precondition == Precondition::if_context && !request.accepts_one_owner)) &&
         kind == ObjectKind::siblings;
}

/// Without its `own` dot. `found` is what the coordinator knows before it applies the write.
Premise premise_of(const WriteRequest& request, const Object& found, bool is_adopted);

class ConditionVote {
 public:
  /// `stored` is the coordinator's object after the write.
  ConditionVote(const Premise& premise, BytesView stored);

  const Bytes& premise() const { return premise_; }
  /// Discards the answers so far. `w` says whether the majority is that of a datacenter.
  void begin(const Route& route, QuorumSize w, const NodeId& self);
  /// REQUIRES: it is the node's first answer since begin().
  void add(const Route& route, const NodeId& node, Rivalry rivalry);

  /// Once a rival is known, it does not wait for unresponsive owners.
  QuorumState state(const Replication& copies) const;
  /// Names the cause in the error of a write that has not won.
  void explain(ErrorReply& error) const;

 private:
  Bytes premise_;
  Dot own_;
  /// A retry has found a rival beside its earlier attempt, and sends both to the other owners.
  bool is_lost_;
  bool has_rival_;
  QuorumGroups voters_;
  JointCount votes_;
};

}  // namespace dynakv
