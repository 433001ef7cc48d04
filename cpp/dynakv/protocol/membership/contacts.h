// Where the other nodes are, and to which of them this node should be connected.
//
// Gossip's word about an address is newer than the layout's. While nobody is connected, all that
// was given at the start is tried as well; nodes that were removed are not.
#pragma once

#include <vector>

#include "dynakv/domain/membership/membership.h"
#include "dynakv/protocol/config/node_core_options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/membership/cluster_formation.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

/// What this node knows of itself and the others, to be looked at only.
struct KnownPeers {
  const NodeCoreOptions& options;
  const Identity& identity;
  const ClusterView& view;
  const Membership& membership;
  const ClusterFormation& formation;
  const ReapFence& fence;
};

/// Where the member is now, as far as anyone said; else where the layout has it.
const Bytes& address_of(const Membership& membership, const Member& member);

/// The nodes to be connected to; ids are nil while they are not known.
std::vector<Member> contacts_of(const KnownPeers& known);

}  // namespace dynakv
