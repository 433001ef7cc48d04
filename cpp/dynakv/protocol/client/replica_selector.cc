#include "dynakv/protocol/client/replica_selector.h"

#include <iterator>
#include <vector>

#include "dynakv/protocol/config/canary.h"

namespace dynakv {
namespace {

/// Below this concurrency, sending requests to the same node does not produce larger batches.
constexpr std::size_t kBurstConcurrencyMin = 16;

}  // namespace

bool ReplicaSelector::is_worth_trying(Instant now, const PendingOperation& pending,
                                      const NodeId& node) const {
  if (!view_.is_up(node) || layouts_.is_behind(now, node) ||
      std::ranges::count(pending.failed_targets, node) != 0) {
    return false;
  }
  const bool has_expired_there =
      pending.answered_by == node && pending.answered_in >= NodeHealth::kOverdueAfter;
  return !health_.is_stalled(node) ||
         (health_.sick().at(node).symptom == Symptom::isolated && !has_expired_there);
}

std::vector<NodeId> ReplicaSelector::owners_of(const PendingOperation& pending) const {
  const KeyRef key = pending.key();
  const Slot slot = pending.is_strong ? pending.slot : key.slot();
  return view_.owners(slot, view_.layout().copies_of(key.bucket));
}

bool ReplicaSelector::skips_sick_owners(const PendingOperation& pending) const {
  const std::vector<NodeId> owners = owners_of(pending);
  const bool waits_for_sick = pending.order(view_) == WriteOrder::first_owner;
  const auto first = std::ranges::find_if(owners, [&](const NodeId& owner) {
    if (!health_.is_sick(owner) || (waits_for_sick && !health_.is_stalled(owner))) return true;
    // These two may be faults of this client's own link.
    const Symptom symptom = health_.sick().at(owner).symptom;
    return symptom == Symptom::unresponsive || symptom == Symptom::slow;
  });
  return first != owners.begin() && first != owners.end() && *first == pending.attempt.target;
}

bool ReplicaSelector::is_cut_off(Instant now, const PendingOperation& pending) const {
  return pending.has_key() && health_.is_cut_off(now, pending.attempt.target, owners_of(pending));
}

NodeId ReplicaSelector::last_owner(Instant now, const PendingOperation& pending) const {
  NodeId last;
  for (const NodeId& owner : owners_of(pending)) {
    if (is_answering(now, owner)) return {};
    if (last.is_nil() && is_worth_trying(now, pending, owner)) last = owner;
  }
  return last;
}

bool ReplicaSelector::is_alternative(Instant now, const PendingOperation& pending,
                                     const NodeId& node) const {
  return node != pending.attempt.target && is_answering(now, node) && !health_.is_late(now, node) &&
         std::ranges::count(pending.failed_targets, node) == 0;
}

bool ReplicaSelector::has_alternative(Instant now, const PendingOperation& pending) const {
  return std::ranges::any_of(
      view_.up(), [&](const NodeId& node) { return is_alternative(now, pending, node); });
}

bool ReplicaSelector::has_other_owner(Instant now, const PendingOperation& pending) const {
  return std::ranges::any_of(view_.near_owners(pending.key()), [&](const NodeId& node) {
    return is_alternative(now, pending, node);
  });
}

NodeId ReplicaSelector::choose(Now now, const PendingOperation& pending) const {
  const NodeId& preferred = layouts_.preferred();
  if (const auto* status = std::get_if<StatusOperation>(&pending.what)) {
    if (view_.is_up(status->node)) return status->node;
    if (!status->node.is_nil() && !status->feed) return {};
    if (view_.is_up(preferred)) return preferred;
    // Only members change the layout.
    const auto is_member = [this](const NodeId& node) { return view_.has_member(node); };
    const auto member = std::find_if(view_.up().begin(), view_.up().end(), is_member);
    if (member != view_.up().end()) return *member;
    return view_.up().empty() ? NodeId{} : *view_.up().begin();
  }
  if (!view_.has_layout()) return {};
  const auto has_failed = [&](const NodeId& node) {
    const auto& failed = pending.failed_targets;
    return std::find(failed.begin(), failed.end(), node) != failed.end();
  };
  const auto first_of = [](const auto& nodes, const auto& is_good) {
    const auto at = std::find_if(nodes.begin(), nodes.end(), is_good);
    return at == nodes.end() ? NodeId{} : *at;
  };
  const auto is_good = [&](const NodeId& node) {
    // A fault that has cost one attempt may affect further nodes.
    return !has_failed(node) && is_answering(now.steady, node) &&
           (pending.failed_targets.empty() || !health_.is_late(now.steady, node));
  };
  const auto is_only_slow = [&](const NodeId& node) {
    return health_.is_sick(node) && !health_.is_stalled(node) &&
           is_worth_trying(now.steady, pending, node) && !canary(Canary::order_leaves_slow_owner);
  };
  if (is_worth_trying(now.steady, pending, preferred)) return preferred;
  if (!health_.sick().empty() && !std::holds_alternative<ScanOperation>(pending.what)) {
    if (const NodeId owner = last_owner(now.steady, pending); !owner.is_nil()) return owner;
  }
  if (pending.is_strong) {
    // Any other node would forward the request to the first owner that it can reach.
    for (const std::uint16_t member : view_.ring().walk(pending.slot)) {
      const NodeId& node = view_.ring().node(member);
      if (is_good(node) && !health_.is_poor_proposer(now.steady, node)) return node;
    }
  } else if (!std::holds_alternative<ScanOperation>(pending.what)) {
    const ShortList<NodeId> near = view_.near_owners(pending.key());
    if (const WriteOrder order = pending.order(view_); order != WriteOrder::any_owner) {
      // Any other owner would forward the write to this one.
      const NodeId first = first_of(near, [&](const NodeId& owner) {
        return is_good(owner) || (order == WriteOrder::first_owner && is_only_slow(owner));
      });
      if (!first.is_nil()) return first;
    }
    const auto kind = pending.is_read() ? ClientPacer::Kind::read : ClientPacer::Kind::write;
    // A lightly loaded client stays with the first owner of each key.
    const NodeId last = concurrency() >= kBurstConcurrencyMin
                            ? pacer_.in_burst_of(now.steady, near, kind)
                            : NodeId{};
    if (!last.is_nil() && is_good(last)) return last;
    ShortList<NodeId> owners;
    std::copy_if(near.begin(), near.end(), std::back_inserter(owners), is_good);
    if (!owners.empty()) return pacer_.idlest_of(owners, kind);
  }
  const std::vector<NodeId> walk = view_.walk(pending.hashes.slot());
  // Owners, then fallbacks, then any node; after that, nodes that are unresponsive or have failed.
  if (const NodeId node = first_of(walk, is_good); !node.is_nil()) return node;
  if (const NodeId node = first_of(view_.up(), is_good); !node.is_nil()) return node;
  const auto is_working = [&](const NodeId& node) {
    return view_.is_up(node) && !health_.is_stalled(node) && !has_failed(node);
  };
  if (const NodeId node = first_of(walk, is_working); !node.is_nil()) return node;
  const auto is_healthy = [&](const NodeId& node) {
    return is_answering(now.steady, node) && !health_.is_late(now.steady, node);
  };
  if (const NodeId node = first_of(walk, is_healthy); !node.is_nil()) return node;
  const auto is_untried = [&](const NodeId& node) {
    return view_.is_up(node) && !has_failed(node);
  };
  if (const NodeId node = first_of(walk, is_untried); !node.is_nil()) return node;
  const auto is_up = [&](const NodeId& node) { return view_.is_up(node); };
  if (const NodeId node = first_of(walk, is_up); !node.is_nil()) return node;
  // The front ends of a non-member are connected to no other node.
  return view_.up().size() == 1 ? view_.up().front() : NodeId{};
}

}  // namespace dynakv
