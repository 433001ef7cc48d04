#include "dynakv/domain/layout/plan_report.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "dynakv/domain/layout/shares.h"
#include "dynakv/domain/layout/slot_targets.h"

namespace dynakv {
namespace {

/// Those of `ids` that `others` lacks.
std::vector<NodeId> only_in(const std::vector<NodeId>& ids, const std::vector<NodeId>& others) {
  std::vector<NodeId> found;
  std::copy_if(ids.begin(), ids.end(), std::back_inserter(found), [&](const NodeId& id) {
    return std::find(others.begin(), others.end(), id) == others.end();
  });
  return found;
}

void count_moves(const Assignment& parent, const Assignment& next, PlanReport& report) {
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const std::vector<NodeId> before = parent.owner_ids(slot);
    const std::vector<NodeId> after = next.owner_ids(slot);
    const std::vector<NodeId> givers = only_in(before, after);
    const std::vector<NodeId> takers = only_in(after, before);
    report.moved += takers.size();
    for (std::size_t i = 0; i < takers.size() && !before.empty(); ++i) {
      ++report.moves[{i < givers.size() ? givers[i] : before.front(), takers[i]}];
    }
  }
}

/// For each owner its slots.
std::map<NodeId, std::uint32_t> slots_held(const Assignment& assignment) {
  std::map<NodeId, std::uint32_t> held;
  for (const std::uint16_t owner : assignment.owners) {
    ++held[assignment.members[owner]];
  }
  return held;
}

/// The most copies that can stay where they are when only the rule for zones counts.
std::size_t copies_that_fit(const Assignment& parent, const PlanPart& part) {
  std::map<NodeId, std::uint16_t> zone_now;
  for (const auto& [node, place] : part.places_by_node()) {
    zone_now[node] = part.places[place].zone;
  }
  const std::vector<std::size_t> zone_most = zone_copies_max(part.places, part.copies);
  const std::size_t repeats_most = zone_repeats_max(part.places, part.copies);
  std::size_t sum = 0;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    std::map<std::uint16_t, std::size_t> owners_in_zone;
    std::size_t repeats = 0;
    for (const NodeId& id : parent.owner_ids(slot)) {
      const auto found = zone_now.find(id);
      if (found != zone_now.end()) {
        const std::size_t count = ++owners_in_zone[found->second];
        repeats += count > 1 && count <= zone_most[found->second];
      }
    }
    sum += std::min(part.copies, owners_in_zone.size() + std::min(repeats, repeats_most));
  }
  return sum;
}

std::size_t count_slots_sharing_zone(const Assignment& next, const std::vector<PlanPart>& parts) {
  std::map<NodeId, std::pair<std::size_t, std::uint16_t>> zones;
  for (std::size_t part = 0; part < parts.size(); ++part) {
    for (const auto& [node, place] : parts[part].places_by_node()) {
      zones[node] = {part, parts[part].places[place].zone};
    }
  }
  std::vector<std::pair<std::size_t, std::uint16_t>> zone_of;
  for (const NodeId& id : next.members) zone_of.push_back(zones.at(id));
  std::size_t count = 0;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    std::set<std::pair<std::size_t, std::uint16_t>> met;
    for (const std::uint16_t owner : next.owners_of(slot)) met.insert(zone_of[owner]);
    count += met.size() < next.copies;
  }
  return count;
}

/// How far a member is above its fair share; unit: 1/kPartsPerSlot slot.
std::int64_t excess(std::uint32_t slots, std::uint64_t share) {
  return static_cast<std::int64_t>(slots * kPartsPerSlot) - static_cast<std::int64_t>(share);
}

/// How well the part is balanced, and what it must get at least.
void add_part(const Assignment& parent, const Assignment& next, const PlanPart& part,
              PlanReport& report) {
  const std::map<NodeId, std::uint32_t> held_before = slots_held(parent);
  const std::map<NodeId, std::uint32_t> held_after = slots_held(next);
  const auto count_of = [](const std::map<NodeId, std::uint32_t>& held, const NodeId& node) {
    const auto at = held.find(node);
    return at == held.end() ? 0U : at->second;
  };
  std::vector<std::uint32_t> before(part.places.size());
  for (const auto& [node, place] : part.places_by_node()) {
    before[place] += count_of(held_before, node);
  }
  const std::vector<std::uint32_t> targets = slot_targets(part.places, part.copies, before);
  std::size_t least = 0;
  for (std::size_t place = 0; place < targets.size(); ++place) {
    least += targets[place] - std::min(targets[place], before[place]);
  }
  report.moved_least += std::max(least, kSlotCount * part.copies - copies_that_fit(parent, part));
  for (const auto& [node, share] : part.fair_shares_of_nodes()) {
    const std::uint32_t slots = count_of(held_after, node);
    const bool is_heaviest =
        report.heaviest.is_nil() ||
        excess(slots, share) > excess(report.heaviest_slots, report.heaviest_share);
    if (!is_heaviest) continue;
    report.heaviest = node;
    report.heaviest_slots = slots;
    report.heaviest_share = share;
  }
}

}  // namespace

PlanReport report_plan(const Assignment& parent, const Assignment& next,
                       const std::vector<PlanPart>& parts) {
  PlanReport report;
  count_moves(parent, next, report);
  for (const PlanPart& part : parts) add_part(parent, next, part, report);
  report.slots_sharing_zone = count_slots_sharing_zone(next, parts);
  return report;
}

}  // namespace dynakv
