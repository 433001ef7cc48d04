// Datacenters: how the copies of each slot are shared out among them.
//
// A node's datacenter is the first part of its zone: `dc1` in `dc1/r1`. Each slot has copies in as
// many datacenters as it can, and as equally many in each as it can.
//
// Where the copies go up evenly, and each datacenter has enough nodes, each is planned by itself
// (hosts.h): it holds equally many copies of every slot, in as many racks as it can. So a bucket
// with n = 6 has three copies in each of two datacenters. Where they do not go up, all nodes are
// planned together. The racks are spread over then, unless a datacenter has more racks than it may
// get copies: in that case the datacenters themselves stand for zones.
//
// Invariants: 1. pure functions of their arguments; 2. with one datacenter, what hosts.h does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/domain/layout/assignment.h"
#include "dynakv/domain/layout/hosts.h"
#include "dynakv/domain/layout/layout.h"

namespace dynakv {

/// For each member, in their order, the number of its datacenter: from 0 on, by the names.
std::vector<std::uint16_t> datacenters_of(const std::vector<Member>& members);

/// They are in more than one.
bool has_datacenters(const std::vector<Member>& members);

/// REQUIRES: 0 < copies <= the number of members.
std::vector<PlanPart> parts_of(const std::vector<Member>& members, std::size_t copies);

/// Owners of all slots for these members, `copies` for each slot or all members when there are
/// fewer, with as few moves as plan_part() finds. The owners in one datacenter take turns
/// with those in others, so that buckets with fewer copies are spread as well.
Assignment plan_owners(const Assignment& parent, const std::vector<Member>& members,
                       std::size_t copies);

}  // namespace dynakv
