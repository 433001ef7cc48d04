// The messages by which nodes exchange membership state (Gossip).
#pragma once

#include <vector>

#include "dynakv/domain/membership/membership.h"

namespace dynakv {

/// What both messages of gossip begin with; nil and zero before the sender has a layout.
struct GossipHead {
  NodeId cluster;
  LayoutVersion layout{};
  Hash128 layout_digest;
  /// The sender's calendar, so that clocks that differ are noticed.
  WallTime wall;
};

/// What the sender knows, so that the receiver can tell what either side lacks. About 22 bytes for
/// each member: 22 KB at 1,000, 90 KB at the most.
struct GossipDigest {
  GossipHead head;
  std::vector<MemberVersion> members;
};

/// The answer: what the other side lacks, and what this side wants from it in turn. The answer to
/// that has no `wanted` and ends the exchange.
struct GossipDelta {
  GossipHead head;
  MembershipDelta delta;
  std::vector<MemberVersion> wanted;
};

}  // namespace dynakv
