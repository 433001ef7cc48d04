// How a first owner with a sick disk leaves the writes that need one coordinator to another owner.
//
// Clients and nodes learn of the sickness and of its end at different times, so they keep sending
// such writes to the first owner. It alone decides, key by key, which node coordinates.
//
// Invariant: a key changes its coordinator only when the new one has every write that the old one
// has accepted (I44).
#pragma once

#include "dynakv/protocol/requests/admission/forwarder.h"
#include "dynakv/protocol/requests/writes/write_coordinator.h"

namespace dynakv {

struct WriteDelegation {
  /// False is the usual case, in which delegate() does nothing.
  bool is_in_use() const { return peers.is_sick(self) || forwarder.has_delegated(); }
  /// Forwards the write and returns true, unless this node should coordinate it.
  /// REQUIRES: it has the order `first_owner`.
  bool delegate(Now now, RoutedRequest& request, Outbox& out) const;

  const NodeId& self;
  const Reachability& peers;
  const WriteCoordinator& writes;
  Forwarder& forwarder;
};

}  // namespace dynakv
