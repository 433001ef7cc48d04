// Decides the quorums of a write, and refuses one that cannot reach them before it has any effect.
#pragma once

#include <variant>

#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/message_table.h"
#include "dynakv/protocol/routing/reachability.h"
#include "dynakv/protocol/routing/route.h"

namespace dynakv {

struct WritePlan {
  QuorumSize w = QuorumSize::bucket_default();
  QuorumNeed need;
  /// A read of `r` owners comes first.
  bool must_read = false;
  QuorumSize r = QuorumSize::bucket_default();
  /// See TypedRead.
  bool reads_best_effort = false;
};

/// Whether a fallback can coordinate the write. REQUIRES: the route is sloppy.
bool needs_no_replica(const WriteRequest& request, const Route& route);

/// The node that would coordinate.
struct WritePlanner {
  /// May make the request and its route strict.
  std::variant<WritePlan, ErrorReply> plan(Now now, WriteRequest& request, Route& route) const;

  const NodeId& self;
  const Reachability& peers;
};

}  // namespace dynakv
