#include "dynakv/domain/layout/slot_moves.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/domain/layout/feeds.h"
#include "dynakv/domain/layout/next_layout.h"

namespace dynakv {
namespace {

/// The same owners, as indices into other members. REQUIRES: every owner is one of these.
Assignment among(const std::vector<Member>& members, const Assignment& assignment) {
  Assignment same;
  same.copies = assignment.copies;
  std::map<NodeId, std::uint16_t> places;
  for (const Member& member : members) {
    places.emplace(member.id, static_cast<std::uint16_t>(same.members.size()));
    same.members.push_back(member.id);
  }
  std::vector<std::uint16_t> place_of;
  for (const NodeId& id : assignment.members) {
    const auto at = places.find(id);
    place_of.push_back(at != places.end() ? at->second : std::uint16_t{0});
  }
  same.owners.reserve(assignment.owners.size());
  for (const std::uint16_t owner : assignment.owners) same.owners.push_back(place_of[owner]);
  return same;
}

}  // namespace

std::vector<bool> owners_in(const Assignment& assignment) {
  std::vector<bool> owns(assignment.members.size());
  std::size_t missing = owns.size();
  // Most often the first slots name all.
  for (std::size_t i = 0; i < assignment.owners.size() && missing > 0; ++i) {
    const std::uint16_t owner = assignment.owners[i];
    missing -= owns[owner] ? 0 : 1;
    owns[owner] = true;
  }
  return owns;
}

Result<Layout> with_move(const Layout& parent, const Layout& planned, const Ring* ring) {
  if (parent.move.stage != MoveStage::settled) {
    return fail(ErrorCode::invalid_argument,
                "a slot move is already in progress; wait for it to finish, or abort it");
  }
  Layout next = successor_of(parent);
  const std::vector<bool> owns = owners_in(planned.assignment);
  for (std::size_t i = 0; i < planned.members.size(); ++i) {
    const Member& member = planned.members[i];
    const auto at = std::lower_bound(next.members.begin(), next.members.end(), member.id,
                                     [](const Member& m, const NodeId& id) { return m.id < id; });
    const bool is_known = at != next.members.end() && at->id == member.id;
    const Member* namesake = parent.find_by_name(member.name);
    if (namesake != nullptr && namesake->id != member.id) {
      return fail(ErrorCode::invalid_argument,
                  "a member named '" + member.name +
                      "' already exists; give the joining node another name");
    }
    if (is_known) {
      at->zone = member.zone;
      at->capacity_percent = member.capacity_percent;
    } else if (i < owns.size() && owns[i]) {
      next.members.insert(at, member);
    } else {
      return fail(ErrorCode::invalid_argument,
                  "'" + member.name + "' would own no slots; increase its capacity");
    }
  }
  next.assignment = among(next.members, assignment_of(parent, ring));
  next.move = {.stage = MoveStage::moving,
               .others = among(next.members, planned.assignment),
               .buckets = {},
               .begun_from = parent.version};
  return next;
}

Layout with_next_stage(const Layout& parent) {
  if (parent.move.stage == MoveStage::switched) return without_move(parent);
  Layout next = successor_of(parent);
  std::swap(next.assignment, next.move.others);
  for (auto& [name, others] : next.move.buckets) {
    BucketProperties& read = next.buckets.at(name);
    std::swap(read, others);
    read.feed_bytes = std::exchange(others.feed_bytes, 0);
    others.feed_since = {};
    restart_feed(name, next);
  }
  next.move.stage = MoveStage::switched;
  return next;
}

Layout without_move(const Layout& parent) {
  Layout next = successor_of(parent);
  next.move.others = {};
  next.move.buckets.clear();
  next.move.stage = MoveStage::settled;
  next.assignment = first_owners(next.assignment, static_cast<std::size_t>(next.copies_max()));
  return next;
}

std::vector<NodeId> idle_members(const Layout& layout) {
  std::vector<NodeId> idle;
  if (layout.assignment.owners.empty()) return idle;
  const std::vector<bool> owns = owners_in(layout.assignment);
  const std::vector<bool> is_to_own = owners_in(layout.move.others);
  for (std::size_t i = 0; i < owns.size(); ++i) {
    const bool is_coming = i < is_to_own.size() && is_to_own[i];
    if (!owns[i] && !is_coming) idle.push_back(layout.members[i].id);
  }
  return idle;
}

Layout without_members(const Layout& parent, const std::vector<NodeId>& idle) {
  Layout next = successor_of(parent);
  std::erase_if(next.members, [&](const Member& member) {
    return std::find(idle.begin(), idle.end(), member.id) != idle.end();
  });
  next.assignment = among(next.members, parent.assignment);
  note_departures(parent.members.size() - next.members.size(), next);
  return next;
}

}  // namespace dynakv
