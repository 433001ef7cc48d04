// A get at its coordinator, as the stages of GetCoordinator share it.
#pragma once

#include <utility>

#include "dynakv/protocol/messages/client/explain.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/requests/reads/read_phase.h"
#include "dynakv/protocol/routing/route.h"
#include "dynakv/protocol/storage/recent_objects.h"

namespace dynakv {

/// The read before an overwrite or a delete needs no values, unless it has to repair with them.
inline ReadNeed need_of(const GetRequest& request) {
  const bool needs_values =
      !request.context_only || request.read_repair != ReadRepair::off || request.head.explain;
  return needs_values ? ReadNeed::values : ReadNeed::version;
}

struct PendingRead {
  PendingRead(RequestId number, GetRequest&& asked, Route&& way, int required)
      : id(number),
        request(std::move(asked)),
        route(std::move(way)),
        answers(route.bucket.kind, required, route.owners) {}

  KeyRef key() const { return route.key_in(request.head.bucket, request.head.key); }
  Envelope envelope() const { return route.envelope(key()); }
  /// While the slot moves, a blocking repair also asks the owners that do not count towards R.
  bool is_asked(const NodeId& node) const {
    return answers.is_asked(node) || (repair == ReadRepair::blocking && route.is_holder(node));
  }

  /// Identifies the coordinator's messages to other nodes.
  RequestId id;
  GetRequest request;
  Route route;
  /// The request's choices, or else those of its bucket.
  QuorumSize r = QuorumSize::bucket_default();
  ReadRepair repair = ReadRepair::background;
  ReadPhase answers;
  Explainer explain;
};

}  // namespace dynakv
