// Chooses the node that receives the next attempt of a client operation.
//
// In order of preference: the configured node, an owner in the client's datacenter, another owner,
// a fallback, any connected node. Nodes that are sick, have an older layout, or have
// already failed this operation come last.
#pragma once

#include <algorithm>
#include <cstddef>

#include "dynakv/protocol/client/client_pacer.h"
#include "dynakv/protocol/client/layout_tracker.h"
#include "dynakv/protocol/client/pending_operation.h"
#include "dynakv/protocol/membership/node_health.h"

namespace dynakv {

class ReplicaSelector {
 public:
  ReplicaSelector(const LayoutTracker& layouts, const NodeHealth& health, const ClientPacer& pacer)
      : layouts_(layouts), view_(layouts.view()), health_(health), pacer_(pacer) {}

  /// Nil if no suitable node is connected.
  NodeId choose(Now now, const PendingOperation& pending) const;
  /// The node is connected, healthy, and does not have an older layout.
  bool is_answering(Instant now, const NodeId& node) const {
    return view_.is_up(node) && !health_.is_sick(node) && !layouts_.is_behind(now, node);
  }
  /// Each owner ahead of the target has reported its own sickness. The target may not have heard
  /// that yet, and would then forward an ordered write there.
  bool skips_sick_owners(const PendingOperation& pending) const;
  /// Some node other than the target is healthy, and has not failed the operation.
  bool has_alternative(Instant now, const PendingOperation& pending) const;
  /// The same, but among the key's nearby owners.
  bool has_other_owner(Instant now, const PendingOperation& pending) const;
  /// See NodeHealth::is_cut_off(); for the target and the owners of the operation's key.
  bool is_cut_off(Instant now, const PendingOperation& pending) const;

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

  /// The node may be sick, but it answers, and a request with a quorum of one needs no other.
  bool is_worth_trying(Instant now, const PendingOperation& pending, const NodeId& node) const;
  /// Such an owner if no owner is healthy, since other nodes may not reach it. Otherwise nil.
  NodeId last_owner(Instant now, const PendingOperation& pending) const;
  std::vector<NodeId> owners_of(const PendingOperation& pending) const;
  bool is_alternative(Instant now, const PendingOperation& pending, const NodeId& node) const;

  const LayoutTracker& layouts_;
  const ClusterView& view_;
  const NodeHealth& health_;
  const ClientPacer& pacer_;
  std::size_t scaled_peak_ = 0;
};

}  // namespace dynakv
