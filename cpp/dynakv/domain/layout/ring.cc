#include "dynakv/domain/layout/ring.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <limits>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/base/find_sorted.h"
#include "dynakv/domain/layout/datacenters.h"
#include "dynakv/domain/layout/placement.h"
#include "dynakv/domain/layout/slot_moves.h"

namespace dynakv {

namespace {

bool contains(std::span<const std::uint16_t> members, std::uint16_t member) {
  // A branch at each of so few, in no order, would cost more than to look at them all.
  bool is_found = false;
  for (const std::uint16_t each : members) is_found |= each == member;
  return is_found;
}

/// Puts the owners of each slot before its other members, which keep their order.
void put_owners_first(const Assignment& assignment, std::size_t walk_length,
                      std::vector<std::uint16_t>& table) {
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto owners = assignment.owners_of(slot);
    const auto walk = std::span(table).subspan(slot * walk_length, walk_length);
    std::array<std::uint16_t, kReplicasMax + kWalkLength> ordered{};
    auto next = std::copy(owners.begin(), owners.end(), ordered.begin());
    for (const std::uint16_t member : walk) {
      if (!contains(owners, member)) *next++ = member;
    }
    std::copy_n(ordered.begin(), walk_length, walk.begin());
  }
}

/// Those who stand in for others: who owns nothing, and is not about to, is on its way out.
Layout without_idle(const Layout& layout) {
  const std::vector<NodeId> idle = idle_members(layout);
  Layout serving;
  std::copy_if(layout.members.begin(), layout.members.end(), std::back_inserter(serving.members),
               [&](const Member& member) {
                 return std::find(idle.begin(), idle.end(), member.id) == idle.end();
               });
  return serving;
}

}  // namespace

Ring Ring::build(const Layout& layout, const Ring* before) {
  Ring ring;
  for (const Place& place : places_of(layout)) ring.nodes_.push_back(place.id);
  std::vector<Member> members = layout.members;
  std::sort(members.begin(), members.end(),
            [](const Member& a, const Member& b) { return a.id < b.id; });
  ring.datacenters_ = datacenters_of(members);
  ring.has_datacenters_ = dynakv::has_datacenters(members);
  std::vector<Place> places = places_of(without_idle(layout));
  ring.walk_length_ = std::min(kWalkLength, places.size());
  if (before != nullptr && before->draft_->places == places) {
    ring.draft_ = before->draft_;
  } else {
    std::vector<std::uint16_t> table = place_slots(places, ring.walk_length_);
    ring.draft_ = std::make_shared<const Draft>(Draft{std::move(places), std::move(table)});
  }
  std::vector<std::uint16_t> index_of_place;
  for (const Place& place : ring.draft_->places) {
    index_of_place.push_back(*ring.index_of(place.id));
  }
  ring.table_.reserve(ring.draft_->table.size());
  for (const std::uint16_t place : ring.draft_->table) ring.table_.push_back(index_of_place[place]);
  if (!layout.assignment.owners.empty()) {
    put_owners_first(layout.assignment, ring.walk_length_, ring.table_);
  }
  ring.others_ = layout.move.others;
  return ring;
}

std::optional<std::uint16_t> Ring::index_of(const NodeId& id) const {
  const auto found = find_sorted(nodes_, id);
  if (found == nodes_.end()) return std::nullopt;
  return static_cast<std::uint16_t>(found - nodes_.begin());
}

std::vector<NodeId> Ring::preference_list(Slot slot, int n) const {
  const auto members = owners(slot, n);
  std::vector<NodeId> list;
  list.reserve(members.size());
  for (const std::uint16_t member : members) {
    list.push_back(nodes_[member]);
  }
  return list;
}

bool Ring::owns(const NodeId& id, Slot slot, int n) const {
  const auto is_it = [&](std::uint16_t member) { return nodes_[member] == id; };
  return std::ranges::any_of(owners(slot, n), is_it) || std::ranges::any_of(others(slot, n), is_it);
}

bool Ring::may_stand_in(const NodeId& id) const {
  return std::any_of(draft_->places.begin(), draft_->places.end(),
                     [&](const Place& place) { return place.id == id; });
}

int Ring::place_of(std::uint16_t member_index, Slot slot) const {
  const auto place_in = [member_index](std::span<const std::uint16_t> group) {
    const auto at = std::ranges::find(group, member_index);
    return at != group.end() ? static_cast<int>(at - group.begin()) + 1
                             : std::numeric_limits<int>::max();
  };
  return std::min(place_in(owners(slot, kReplicasMax)), place_in(others(slot, kReplicasMax)));
}

std::vector<NodeId> Ring::sharing_with(const NodeId& id, int n) const {
  const std::optional<std::uint16_t> self = index_of(id);
  std::vector<bool> is_met(nodes_.size());
  for (std::size_t i = 0; self && i < kSlotCount; ++i) {
    const auto slot = static_cast<Slot>(i);
    if (place_of(*self, slot) > n) continue;
    for (const std::uint16_t member : owners(slot, n)) is_met[member] = true;
    for (const std::uint16_t member : others(slot, n)) is_met[member] = true;
  }
  std::vector<NodeId> met;
  for (std::size_t member = 0; member < nodes_.size(); ++member) {
    if (is_met[member] && member != *self) met.push_back(nodes_[member]);
  }
  return met;
}

std::vector<std::uint32_t> Ring::slots_owned(int n) const {
  std::vector<std::uint32_t> owned(nodes_.size());
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    for (const std::uint16_t member : owners(static_cast<Slot>(slot), n)) {
      ++owned[member];
    }
  }
  return owned;
}

}  // namespace dynakv
