// What one request needs to know of the layout, found once, when the request comes in. Machines ask
// the route and never the layout. So a layout that changes under a request is one question, to be
// answered where routes are made and kept, and not in each machine (DESIGN §5 rule 4).
//
// Invariant 1: no node is twice among owners and fallbacks, nor among the other owners and the
// fallbacks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/bucket/joint_quorum.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/protocol/messages/client/explain.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/routing/reachability.h"

namespace dynakv {

struct Route {
  /// Of the key that it was found for.
  KeyHashes hashes;
  /// The layouts under which the route was found.
  LayoutStamp layout;
  BucketProperties bucket;
  /// R and W where `others` are counted: they differ while the bucket's N changes.
  QuorumSize other_r = bucket.r;
  QuorumSize other_w = bucket.w;
  /// Fallbacks count: the request says so, or else its bucket.
  bool is_sloppy = false;
  /// The nodes whose copies are read, nearest to the slot first.
  std::vector<NodeId> owners;
  /// While the slot moves: its other group of owners, which is written to as well.
  std::vector<NodeId> others;
  /// In the order in which they stand in.
  std::vector<NodeId> fallbacks;
  /// The datacenters of the owners, then of the others. Empty where there is only one.
  std::vector<std::uint16_t> datacenters;
  /// Owners in other datacenters were left out.
  bool is_partial = false;
  /// Unless nil, the owner that the request is forwarded to.
  NodeId forward_to;

  Slot slot() const { return hashes.slot(); }
  bool is_owner(const NodeId& node) const {
    return std::ranges::find(owners, node) != owners.end();
  }
  /// It is to have a copy of what is written.
  bool is_holder(const NodeId& node) const {
    return is_owner(node) || std::ranges::find(others, node) != others.end();
  }
  /// Nothing for who is neither an owner nor one of the others, and where there is one datacenter.
  std::optional<std::uint16_t> datacenter_of(const NodeId& node) const;

  /// The owner whose datacenter is the local one for a read that `self` coordinates without
  /// forwarding it: `self`, or else the nearest owner.
  NodeId local_owner(const NodeId& self) const {
    return is_owner(self) || owners.empty() ? self : owners.front();
  }
  /// The first other owner that is usable and healthy, if it is in the datacenter of `self`; or
  /// nil.
  NodeId healthy_neighbour(const Reachability& peers, const NodeId& self) const {
    const NodeId owner = peers.healthiest(owners);
    return !peers.is_sick(owner) && datacenter_of(owner) == datacenter_of(self) ? owner : NodeId{};
  }
  /// Who must answer a read that `self` coordinates.
  QuorumGroups read_groups(QuorumSize r, const NodeId& self) const;
  /// Who must hold a write: W of the owners, and of the others too while the slot moves.
  QuorumGroups write_groups(QuorumSize w, const NodeId& self) const;
  /// Of the same nodes a majority, which is counted by datacenter if `w` is.
  QuorumGroups majority_groups(QuorumSize w, const NodeId& self) const;
  /// Of the same nodes so many that each read of this size meets one of them.
  QuorumGroups groups_that_meet(QuorumSize r, const NodeId& self) const;
  /// The route to the copies in the datacenter of `self` alone, as if there were no others. Where
  /// it has none, the same route.
  Route nearby(const NodeId& self) const;

  KeyRef key_in(BytesView bucket_name, BytesView key) const { return {bucket_name, key, hashes}; }
  /// What messages to these nodes about the key begin with.
  Envelope envelope(const KeyRef& key) const { return {key.bucket, key.key, layout}; }
};

/// What a coordinator is about to wait for.
struct QuorumNeed {
  int required = 0;
  bool is_strict = false;
};

/// How many nodes can be asked: owners, and fallbacks where they count. `self` coordinates, so it
/// counts as well.
int usable_count(const Route& route, const Reachability& peers, const NodeId& self);

/// How many nodes a quorum needs, and how many of these can be asked. Where each datacenter counts
/// by itself, those of the one that lacks most.
struct QuorumReach {
  int required = 0;
  int alive = 0;
  /// Both are of one datacenter.
  bool is_of_one = false;
};
/// REQUIRES: the size fits the bucket's N.
QuorumReach reach_of(const Route& route, QuorumSize size, const Reachability& peers,
                     const NodeId& self);

/// Whether only full disks keep a write that adds data from its quorum. `self` counts as not full.
bool is_short_of_space(const Route& route, QuorumSize w, const Reachability& peers,
                       const NodeId& self);

/// Begins the decision record of a request that `self` coordinates.
Explainer begin_explain(Now now, const NodeId& self, const Route& route, QuorumNeed need);
/// Ends the record of a request that is refused because too few nodes can be reached. Null when
/// none was begun.
ExplainRecord explain_refusal(Explainer begun, Now now, const Route& route,
                              const Reachability& peers);

}  // namespace dynakv
