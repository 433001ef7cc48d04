#include "dynakv/protocol/routing/route.h"

#include <iterator>
#include <map>
#include <utility>

#include "dynakv/domain/layout/layout.h"

namespace dynakv {
namespace {

using Nodes = std::vector<NodeId>;

/// What the others are to answer: as many as a request wants, or what their bucket says.
QuorumSize size_of_others(QuorumSize size, QuorumSize by_owners, QuorumSize by_others) {
  return size == by_owners ? by_others : size;
}

/// How owners are counted.
struct Counting {
  QuorumSize size;
  NodeId coordinator;
  /// Of `n` owners that count together, how many are waited for.
  int (*enough)(QuorumSize size, int n);
};

int enough(QuorumSize size, int n) { return size.count_of(n); }
int enough_to_meet(QuorumSize size, int n) { return n - enough(size, n) + 1; }

[[gnu::noinline]] void add_groups_by_datacenter(const Route& route, const Nodes& owners,
                                                const Counting& counting, QuorumGroups& groups) {
  const QuorumSize size = counting.size;
  const auto add = [&](const Nodes& part) {
    groups.add(part, counting.enough(size, static_cast<int>(part.size())));
  };
  std::map<std::uint16_t, Nodes> parts;
  for (const NodeId& owner : owners) parts[*route.datacenter_of(owner)].push_back(owner);
  if (size == QuorumSize::each_majority()) {
    for (const auto& [datacenter, part] : parts) add(part);
    return;
  }
  const auto here = route.datacenter_of(counting.coordinator);
  add(here && parts.contains(*here) ? parts.at(*here) : owners);
  groups.add_uncounted(owners);
}

/// Adds the groups in which these owners count: one, or one for each datacenter that matters.
void add_groups(const Route& route, const Nodes& owners, const Counting& counting,
                QuorumGroups& groups) {
  if (owners.empty()) return;
  if (counting.size.is_by_datacenter() && !route.datacenters.empty()) {
    return add_groups_by_datacenter(route, owners, counting, groups);
  }
  groups.add(owners, counting.enough(counting.size, static_cast<int>(owners.size())));
}

}  // namespace

std::optional<std::uint16_t> Route::datacenter_of(const NodeId& node) const {
  if (datacenters.empty()) return std::nullopt;
  const auto at = std::find(owners.begin(), owners.end(), node);
  if (at != owners.end()) return datacenters[static_cast<std::size_t>(at - owners.begin())];
  const auto other = std::find(others.begin(), others.end(), node);
  if (other == others.end()) return std::nullopt;
  return datacenters[owners.size() + static_cast<std::size_t>(other - others.begin())];
}

QuorumGroups Route::read_groups(QuorumSize r, const NodeId& self) const {
  QuorumGroups groups;
  add_groups(*this, owners, {r, self, enough}, groups);
  return groups;
}

QuorumGroups Route::write_groups(QuorumSize w, const NodeId& self) const {
  QuorumGroups groups;
  add_groups(*this, owners, {w, self, enough}, groups);
  if (others.empty()) return groups;
  add_groups(*this, others, {size_of_others(w, bucket.w, other_w), self, enough}, groups);
  return groups;
}

QuorumGroups Route::majority_groups(QuorumSize w, const NodeId& self) const {
  const Counting counting{w.is_by_datacenter() ? w : QuorumSize::majority(), self, enough};
  QuorumGroups groups;
  add_groups(*this, owners, counting, groups);
  add_groups(*this, others, counting, groups);
  return groups;
}

QuorumGroups Route::groups_that_meet(QuorumSize r, const NodeId& self) const {
  QuorumGroups groups;
  add_groups(*this, owners, {r, self, enough_to_meet}, groups);
  add_groups(*this, others, {size_of_others(r, bucket.r, other_r), self, enough_to_meet}, groups);
  return groups;
}

Route Route::nearby(const NodeId& self) const {
  const auto here = datacenter_of(self);
  if (!here) return *this;
  const auto near_of = [&](const Nodes& nodes) {
    Nodes near;
    std::copy_if(nodes.begin(), nodes.end(), std::back_inserter(near),
                 [&](const NodeId& node) { return datacenter_of(node) == here; });
    return near.empty() ? nodes : near;
  };
  Route near = *this;
  near.owners = near_of(owners);
  near.others = near_of(others);
  near.datacenters.clear();
  near.bucket.n = static_cast<int>(near.owners.size());
  near.is_partial = near.owners.size() < owners.size();
  return near;
}

QuorumReach reach_of(const Route& route, QuorumSize size, const Reachability& peers,
                     const NodeId& self) {
  if (!size.is_by_datacenter() || route.datacenters.empty()) {
    return {enough(size, route.bucket.n), usable_count(route, peers, self)};
  }
  const QuorumGroups groups = route.read_groups(size, self);
  if (route.is_sloppy) return {groups.required_in_all(), usable_count(route, peers, self)};
  JointCount alive(groups);
  for (const auto& [owner, in] : groups.members()) {
    if (owner == self || peers.is_usable(owner)) alive.add_yes(in);
  }
  return {alive.required(), alive.yes_count(), true};
}

bool is_short_of_space(const Route& route, QuorumSize w, const Reachability& peers,
                       const NodeId& self) {
  const QuorumGroups groups = route.write_groups(w, self);
  const auto can_meet = [&](const Reachability& nodes) {
    int stand_ins = route.is_sloppy ? nodes.usable_count(route.fallbacks, self) : 0;
    JointCount count(groups);
    for (const auto& [owner, in] : groups.members()) {
      if (owner == self || nodes.is_usable(owner) || stand_ins-- > 0) count.add_yes(in);
    }
    return count.state() == QuorumState::met;
  };
  return !can_meet(peers.without_full()) && can_meet(peers);
}

int usable_count(const Route& route, const Reachability& peers, const NodeId& self) {
  const int owners = peers.usable_count(route.owners, self);
  if (!route.is_sloppy) return owners;
  const auto& fallbacks = route.fallbacks;
  const bool is_in_walk =
      route.is_owner(self) || std::ranges::find(fallbacks, self) != fallbacks.end();
  return owners + peers.usable_count(fallbacks, self) + (is_in_walk ? 0 : 1);
}

Explainer begin_explain(Now now, const NodeId& self, const Route& route, QuorumNeed need) {
  Explain record{route.layout.version, self, route.owners, route.fallbacks};
  record.required = static_cast<std::uint16_t>(need.required);
  record.strict = need.is_strict;
  record.begun_at = now.steady;
  Explainer explainer(std::move(record));
  explainer.note(now.steady, ExplainKind::received, self);
  return explainer;
}

ExplainRecord explain_refusal(Explainer begun, Now now, const Route& route,
                              const Reachability& peers) {
  if (!begun.is_on()) return nullptr;
  const ExplainRecord record = begun.record();
  const NodeId& self = record->coordinator;
  const auto note_lost = [&](const std::vector<NodeId>& nodes) {
    for (const NodeId& node : nodes) {
      const bool is_lost = node != self && !peers.is_usable(node);
      if (is_lost) begun.note(now.steady, ExplainKind::skipped, node);
    }
  };
  note_lost(route.owners);
  if (!record->strict) note_lost(route.fallbacks);
  begun.note(now.steady, ExplainKind::refused, self);
  begun.note(now.steady, ExplainKind::replied, self);
  return begun.record();
}

}  // namespace dynakv
