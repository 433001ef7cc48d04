// Chooses the node that receives the next attempt of a client operation.
//
// In order of preference: the configured node, an owner in the client's datacenter, another owner,
// a fallback, any connected node. Nodes that are unresponsive, have an older layout, or have
// already failed this operation come last.
#pragma once

#include <algorithm>
#include <cstddef>

#include "dynakv/protocol/client/client_pacer.h"
#include "dynakv/protocol/client/layout_tracker.h"
#include "dynakv/protocol/client/node_silence.h"
#include "dynakv/protocol/client/pending_operation.h"
#include "dynakv/protocol/routing/avoided_owners.h"

namespace dynakv {

class ReplicaSelector {
 public:
  ReplicaSelector(const LayoutTracker& layouts, const NodeSilence& silence,
                  const ClientPacer& pacer)
      : layouts_(layouts), view_(layouts.view()), silence_(silence), pacer_(pacer) {}

  /// Nil if no suitable node is connected.
  NodeId choose(Now now, const PendingOperation& pending) const;
  /// The node is connected, responsive, and does not have an older layout.
  bool is_answering(Instant now, const NodeId& node) const {
    return view_.is_up(node) && !silence_.is_silent(now, node) && !layouts_.is_behind(now, node);
  }

  /// The node has refused the operation's attempt.
  void note_refusal(Instant now, const PendingOperation& pending, ErrorCode code) {
    if (pending.is_strong && AvoidedOwners::is_reason(code)) avoided_.add(now, pending.target);
  }
  /// An operation has started, and `in_flight` operations are pending now.
  void note_started(std::size_t in_flight) {
    scaled_peak_ = std::max(in_flight * kDecay, scaled_peak_ - scaled_peak_ / kDecay);
  }
  /// A decaying maximum of the operations in flight. Clients start and finish operations in
  /// batches, so the current count says little.
  std::size_t concurrency() const { return scaled_peak_ / kDecay; }

 private:
  /// The maximum falls to about a third within this many operations.
  static constexpr std::size_t kDecay = 256;

  const LayoutTracker& layouts_;
  const ClusterView& view_;
  const NodeSilence& silence_;
  const ClientPacer& pacer_;
  AvoidedOwners avoided_;
  std::size_t scaled_peak_ = 0;
};

}  // namespace dynakv
