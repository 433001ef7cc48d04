// Hosts: machines that run several nodes each, and how copies keep apart on them.
//
// A zone with three parts, `dc1/r1/h1`, names the node's host. Any other node has a machine of its
// own. While there are as many hosts as copies, no slot has two copies on one host, so that the
// loss of a machine is the loss of one copy.
//
// To that end hosts are planned as if each were one node with the capacity of its nodes together
// (planner.h). Then each host shares out its slots among its nodes.
//
// Invariants: 1. pure functions of their arguments; 2. each node of a host has its part of the
// host's slots, within one; 3. no more slots change nodes on a host than that needs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "dynakv/domain/layout/assignment.h"
#include "dynakv/domain/layout/claims.h"
#include "dynakv/domain/layout/layout.h"

namespace dynakv {

/// `dc1/r1` of the zones `dc1/r1` and `dc1/r1/h1`.
std::string rack_of(const std::string& zone);

/// For each member, in their order, the number of its host.
std::vector<std::uint16_t> hosts_of(const std::vector<Member>& members);

/// Some host has several of them.
bool share_hosts(const std::vector<Member>& members);

/// Nodes that are planned together, and how many copies of each slot are among them.
struct PlanPart {
  /// The nodes; or their hosts, where copies must keep apart on them.
  std::vector<Place> places;
  std::size_t copies = 0;
  /// For each host in `places` its nodes; empty when the places are nodes.
  std::vector<std::vector<Place>> nodes_of_hosts;

  /// For each node the index of its place.
  std::map<NodeId, std::size_t> places_by_node() const;
  /// For each node its fair share (shares.h).
  std::map<NodeId, std::uint64_t> fair_shares_of_nodes() const;
};

/// REQUIRES: 0 < copies <= the number of members.
PlanPart part_of(const std::vector<Member>& members, std::size_t copies);

/// What these nodes own of the parent, each under the id that stands beside it: its own, or that of
/// its host, which counts once for a slot. The nil id stands where they own fewer than `copies`.
/// Empty when they own nothing.
Assignment owned_by(const std::map<NodeId, NodeId>& nodes, const Assignment& parent,
                    std::size_t copies);

/// Owners of all slots among the nodes of the part, with few moves. `parent` may name others too.
Assignment plan_part(const Assignment& parent, const PlanPart& part);

}  // namespace dynakv
