// PlanReport: what a planned assignment would change, to be read before anybody commits it.
//
// Invariants: 1. a pure function of its arguments; 2. `moved` is never less than `moved_least`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "dynakv/base/types.h"
#include "dynakv/domain/layout/assignment.h"
#include "dynakv/domain/layout/datacenters.h"

namespace dynakv {

struct PlanReport {
  /// Copies of slots that move from one member to another. A copy that nobody gives up, because
  /// there are to be more of them, comes from the slot's first owner.
  std::map<std::pair<NodeId, NodeId>, std::uint32_t> moves;
  /// Copies that members get and did not have.
  std::size_t moved = 0;
  /// No assignment moves less in which each member has its fair share, rounded up or down, and
  /// which keeps the rule for zones. Both together may need more than either alone.
  std::size_t moved_least = 0;
  /// The member furthest above its fair share (unit: 1/kPartsPerSlot slot).
  NodeId heaviest;
  std::uint32_t heaviest_slots = 0;
  std::uint64_t heaviest_share = 0;
  /// Slots with two copies in one zone, because there are too few zones. Where datacenters stand
  /// for zones (datacenters.h), these are meant.
  std::size_t slots_sharing_zone = 0;
};

/// REQUIRES: `next` was planned for the parts, which hold all its members; any parent will do.
PlanReport report_plan(const Assignment& parent, const Assignment& next,
                       const std::vector<PlanPart>& parts);

}  // namespace dynakv
