#include "dynakv/domain/layout/dead_members.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "dynakv/domain/layout/feeds.h"
#include "dynakv/domain/layout/hosts.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/slot_moves.h"

namespace dynakv {
namespace {

Status refuse(const std::string& reason) { return fail(ErrorCode::invalid_argument, reason); }

bool contains(const std::vector<NodeId>& ids, const NodeId& id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

/// Both groups of owners of a slot: those that are read, and the others while it moves.
using Groups = std::array<std::vector<NodeId>, 2>;

Groups groups_of(const Assignment& read, const Layout& layout, std::size_t slot) {
  return {read.owner_ids(slot), layout.move.others.owner_ids(slot)};
}

std::set<NodeId> owners_of_any_slot(const Assignment& group) {
  std::vector<bool> owns(group.members.size());
  for (const std::uint16_t owner : group.owners) owns[owner] = true;
  std::set<NodeId> ids;
  for (std::size_t i = 0; i < owns.size(); ++i) {
    if (owns[i]) ids.insert(group.members[i]);
  }
  return ids;
}

/// The members that have no place in `group`; none if the owners are not listed.
std::vector<NodeId> members_outside(const Layout& layout, const Assignment& group) {
  std::vector<NodeId> outside;
  const std::set<NodeId> owners = owners_of_any_slot(group);
  for (const Member& member : layout.members) {
    if (!owners.empty() && !owners.contains(member.id)) outside.push_back(member.id);
  }
  return outside;
}

/// The members that own nothing once the move in progress has ended.
std::vector<NodeId> leaving_members(const Layout& layout) {
  const bool is_moving = layout.move.stage == MoveStage::moving;
  return members_outside(layout, is_moving ? layout.move.others : layout.assignment);
}

bool has_majority_without(const Layout& layout, const std::vector<NodeId>& dead) {
  return dead.size() * 2 < layout.members.size();
}

/// Gives the places of the dead away, slot by slot.
class Heirs {
 public:
  /// Members of `parent` that are no heirs may be on the same hosts.
  Heirs(const std::vector<Member>& members, const Layout& parent, const Assignment& wanted)
      : wanted_(wanted), leaving_(leaving_members(parent)) {
    std::vector<Member> all = members;
    all.insert(all.end(), parent.members.begin(), parent.members.end());
    const std::vector<std::uint16_t> hosts = hosts_of(all);
    for (std::size_t i = 0; i < all.size(); ++i) host_[all[i].id] = hosts[i];
    for (const Member& member : members) {
      capacity_[member.id] = std::max(member.capacity_percent, 1U);
      held_[member.id] = 0;
      datacenter_[member.id] = datacenter_of(member.zone);
    }
  }

  void note(const NodeId& owner) {
    const auto at = held_.find(owner);
    if (at != held_.end()) ++at->second;
  }

  /// One that is not among `taken`, in that datacenter and on a host of its own if it can be; nil
  /// when there is none. A leaving member is the last choice, unless it is wanted.
  NodeId pick(std::size_t slot, const std::string& datacenter,
              const std::vector<NodeId>& taken) const {
    const auto is_free = [&](const NodeId& id) { return !contains(taken, id); };
    const auto is_near = [&](const NodeId& id) { return datacenter_.at(id) == datacenter; };
    const auto is_apart = [&](const NodeId& id) {
      return std::none_of(taken.begin(), taken.end(),
                          [&](const NodeId& other) { return host_.at(other) == host_.at(id); });
    };
    const auto is_best = [&](const NodeId& id) { return is_near(id) && is_apart(id); };
    const auto is_good = [&](const NodeId& id) { return is_near(id) && is_free(id); };
    NodeId heir = pick_if(slot, is_best);
    if (heir.is_nil()) heir = pick_if(slot, is_good);
    if (heir.is_nil()) heir = pick_if(slot, is_free);
    if (!heir.is_nil()) return heir;
    const auto last = std::find_if(leaving_.begin(), leaving_.end(), [&](const NodeId& id) {
      return held_.contains(id) && is_free(id);
    });
    return last != leaving_.end() ? *last : NodeId{};
  }

 private:
  NodeId pick_if(std::size_t slot, const std::function<bool(const NodeId&)>& is_free) const {
    for (const NodeId& id : wanted_.owner_ids(slot)) {
      if (held_.contains(id) && is_free(id)) return id;
    }
    NodeId lightest;
    for (const auto& [id, held] : held_) {
      if (!is_free(id) || contains(leaving_, id)) continue;
      const bool is_lighter = lightest.is_nil() ||
                              held * capacity_.at(lightest) < held_.at(lightest) * capacity_.at(id);
      if (is_lighter) lightest = id;
    }
    return lightest;
  }

  const Assignment& wanted_;
  const std::vector<NodeId> leaving_;
  std::map<NodeId, std::uint64_t> capacity_;
  std::map<NodeId, std::uint64_t> held_;
  std::map<NodeId, std::string> datacenter_;
  std::map<NodeId, std::uint16_t> host_;
};

/// Owners by their ids, as places among the members.
void append(const std::vector<NodeId>& owners, const std::vector<Member>& members,
            Assignment& assignment) {
  for (const NodeId& id : owners) {
    const auto at = std::lower_bound(members.begin(), members.end(), id,
                                     [](const Member& m, const NodeId& i) { return m.id < i; });
    assignment.owners.push_back(static_cast<std::uint16_t>(at - members.begin()));
  }
}

Assignment empty_like(const Assignment& assignment, const std::vector<Member>& members) {
  Assignment empty;
  if (assignment.owners.empty()) return empty;
  empty.copies = assignment.copies;
  for (const Member& member : members) empty.members.push_back(member.id);
  return empty;
}

/// The first newcomer that owns nothing, or null.
const Member* idle_newcomer(const Layout& parent, const Layout& next) {
  std::set<NodeId> owners = owners_of_any_slot(next.assignment);
  owners.merge(owners_of_any_slot(next.move.others));
  const auto at = std::find_if(next.members.begin(), next.members.end(), [&](const Member& each) {
    return parent.find(each.id) == nullptr && !owners.contains(each.id);
  });
  return at == next.members.end() ? nullptr : &*at;
}

/// Only places of the dead went to others, and these had none in the slot.
bool is_heir_free(const Groups& before, const Groups& after, const std::vector<NodeId>& dead) {
  for (std::size_t group = 0; group < before.size(); ++group) {
    if (before[group].size() != after[group].size()) return false;
    for (std::size_t i = 0; i < before[group].size(); ++i) {
      const NodeId& owner = after[group][i];
      if (!contains(dead, before[group][i])) {
        if (owner != before[group][i]) return false;
        continue;
      }
      const bool is_free = !contains(before[0], owner) && !contains(before[1], owner) &&
                           std::count(after[group].begin(), after[group].end(), owner) == 1;
      if (!is_free) return false;
    }
  }
  return true;
}

/// Nodes were joining, all of them are dead, and `planned` names no replacement.
bool has_lost_all_joiners(const Layout& parent, const std::vector<NodeId>& dead,
                          const Layout& planned) {
  if (parent.move.stage != MoveStage::moving) return false;
  std::vector<NodeId> joining = members_outside(parent, parent.assignment);
  const std::vector<NodeId> idle = idle_members(parent);
  std::erase_if(joining, [&](const NodeId& id) { return contains(idle, id); });
  return !joining.empty() && missing_members(planned, parent).empty() &&
         std::all_of(joining.begin(), joining.end(),
                     [&](const NodeId& id) { return contains(dead, id); });
}

/// No member that was leaving has become an owner again.
bool lets_members_leave(const Layout& parent, const Layout& next) {
  const std::vector<NodeId> before = leaving_members(parent);
  const std::vector<NodeId> after = leaving_members(next);
  return std::all_of(before.begin(), before.end(), [&](const NodeId& id) {
    return next.find(id) == nullptr || contains(after, id);
  });
}

/// A layout that removes dead members, renumbered as the successor of `parent`.
Layout rebased(Layout layout, const Layout& parent) {
  layout.version = static_cast<LayoutVersion>(to_number(parent.version) + 1);
  layout.parent = link_of(parent);
  layout.move.begun_from = parent.version;
  return layout;
}

}  // namespace

std::vector<NodeId> missing_members(const Layout& parent, const Layout& next) {
  std::vector<NodeId> missing;
  for (const Member& member : parent.members) {
    if (next.find(member.id) == nullptr) missing.push_back(member.id);
  }
  return missing;
}

Result<Layout> without_dead(const Layout& parent, const std::vector<NodeId>& dead,
                            const Layout& planned, const Ring* ring) {
  Layout next = successor_of(parent);
  note_departures(
      std::erase_if(next.members, [&](const Member& member) { return contains(dead, member.id); }),
      next);
  for (const Member& member : planned.members) {
    if (parent.find(member.id) == nullptr) next.members.push_back(member);
  }
  std::sort(next.members.begin(), next.members.end(),
            [](const Member& a, const Member& b) { return a.id < b.id; });
  const Assignment read = assignment_of(parent, ring);
  next.assignment = empty_like(read, next.members);
  next.move.others = empty_like(parent.move.others, next.members);
  next.move.begun_from = parent.version;
  Heirs heirs(next.members, parent, planned.assignment);
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    for (const NodeId& id : read.owner_ids(slot)) heirs.note(id);
  }
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    Groups groups = groups_of(read, parent, slot);
    std::vector<NodeId> taken = groups[0];
    taken.insert(taken.end(), groups[1].begin(), groups[1].end());
    std::map<NodeId, NodeId> heir_of;
    for (std::vector<NodeId>& group : groups) {
      for (NodeId& owner : group) {
        if (!contains(dead, owner)) continue;
        NodeId& heir = heir_of[owner];
        if (heir.is_nil()) {
          heir = heirs.pick(slot, datacenter_of(parent.find(owner)->zone), taken);
          if (heir.is_nil()) {
            return fail(ErrorCode::invalid_argument,
                        "too few nodes remain to take over the slots of the dead members; join a "
                        "new node to replace them");
          }
          taken.push_back(heir);
          heirs.note(heir);
        }
        owner = heir;
      }
    }
    append(groups[0], next.members, next.assignment);
    append(groups[1], next.members, next.move.others);
  }
  if (const Member* idle = idle_newcomer(parent, next)) {
    return fail(ErrorCode::invalid_argument,
                "the dead members leave no slots for '" + idle->name + "' to take over");
  }
  return next;
}

Result<Layout> after_removal(const Layout& parent, const std::vector<NodeId>& dead,
                             const Layout& planned, const Ring* ring) {
  if (parent.move.stage == MoveStage::settled) return without_dead(parent, dead, planned, ring);
  if (!has_lost_all_joiners(parent, dead, planned)) {
    auto next = without_dead(parent, dead, planned, ring);
    if (next && lets_members_leave(parent, *next)) return next;
  }
  return without_dead(without_move(parent), dead, planned);
}

Result<Layout> removal_step(const Layout& parent, const std::vector<NodeId>& dead,
                            const Layout& planned, const Ring* ring) {
  auto after = after_removal(parent, dead, planned, ring);
  if (!after || after->move.stage == parent.move.stage) return after;
  if (has_majority_without(parent, dead)) return without_move(parent);
  return rebased(std::move(*after), parent);
}

Status check_without_dead(const Layout& parent, const Layout& next, const Ring* ring) {
  const std::vector<NodeId> dead = missing_members(parent, next);
  if (parent.move.stage != MoveStage::settled && next.move.stage == MoveStage::settled) {
    if (has_majority_without(parent, dead) || next.move.begun_from != parent.version) {
      return refuse("the move must finish before dead members are removed");
    }
    const Layout ended = without_move(parent);
    return check_without_dead(ended, rebased(next, ended));
  }
  Layout allowed = successor_of(parent);
  std::erase_if(allowed.members, [&](const Member& member) { return contains(dead, member.id); });
  note_departures(dead.size(), allowed);
  std::set<std::string> names;
  for (const Member& member : next.members) {
    if (!names.insert(member.name).second) return refuse("two members have the same name");
    if (parent.find(member.id) == nullptr) allowed.members.push_back(member);
  }
  std::sort(allowed.members.begin(), allowed.members.end(),
            [](const Member& a, const Member& b) { return a.id < b.id; });
  allowed.assignment = next.assignment;
  allowed.move.others = next.move.others;
  allowed.move.begun_from = parent.version;
  const Assignment before = assignment_of(parent, ring);
  if (dead.empty() || digest_of(allowed) != digest_of(next) || next.assignment.owners.empty() ||
      next.assignment.copies != before.copies ||
      next.move.others.copies != parent.move.others.copies) {
    return refuse(
        "members can be added or removed only by a slot move, or to replace dead members");
  }
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    if (!is_heir_free(groups_of(before, parent, slot), groups_of(next.assignment, next, slot),
                      dead)) {
      return refuse("only the slots of dead members can be reassigned without a move");
    }
  }
  return {};
}

}  // namespace dynakv
