// I9: the nodes that a reply names form the quorum that it claims. Requests restart under the next
// layout while slots move, so a reply must be valid under some layout of the run.
#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

using Nodes = std::vector<NodeId>;

/// Owners that count together, and how many of them are required.
struct Group {
  Nodes owners;
  int required = 0;
};

/// The groups that make up a quorum of this size for `coordinator`.
std::vector<Group> groups_of(const Ring& ring, const Nodes& owners, QuorumSize size,
                             const NodeId& coordinator) {
  const auto group = [&](const Nodes& some) {
    const int n = static_cast<int>(some.size());
    return Group{some, size.resolve(n).value_or(n)};
  };
  if (!size.is_by_datacenter()) return {group(owners)};
  std::map<std::uint16_t, Nodes> parts;
  for (const NodeId& owner : owners) {
    parts[ring.datacenter_of(*ring.index_of(owner))].push_back(owner);
  }
  std::vector<Group> groups;
  if (size == QuorumSize::local_majority()) {
    const auto place = ring.index_of(coordinator);
    const auto here = place ? parts.find(ring.datacenter_of(*place)) : parts.end();
    return {group(here == parts.end() ? owners : here->second)};
  }
  groups.reserve(parts.size());
  for (const auto& [datacenter, part] : parts) groups.push_back(group(part));
  return groups;
}

/// A coordinator's claim about a write.
struct Claimed {
  const SimKey& key;
  /// As requested; may be the default.
  QuorumSize w;
  const WriteReply& reply;
  /// It is not strict either if the read before it was not.
  bool may_have_read = false;
};

/// Whether the claim holds under this placement if `coordinator` made it.
bool is_true_of(const Claimed& claimed, const Simulation::Placement& placement,
                const NodeId& coordinator) {
  const auto& [key, requested, reply, may_have_read] = claimed;
  const auto& [layout, shared_ring] = placement;
  const Ring& ring = *shared_ring;
  const Slot slot = key.slot();
  const BucketProperties& bucket = layout.properties_of(key.bucket);
  const BucketProperties& other_bucket = layout.other_properties_of(key.bucket);
  const auto is_owner = [&, copies = layout.copies_of(key.bucket)](const NodeId& node) {
    return ring.owns(node, slot, copies);
  };
  const QuorumSize w = requested.is_default() ? bucket.w : requested;
  std::vector<Group> groups = groups_of(ring, ring.preference_list(slot, bucket.n), w, coordinator);
  Nodes others;
  for (const std::uint16_t member : ring.others(slot, other_bucket.n)) {
    others.push_back(ring.node(member));
  }
  if (!others.empty()) {
    const QuorumSize other_w = w == bucket.w ? other_bucket.w : w;
    const std::vector<Group> more = groups_of(ring, others, other_w, coordinator);
    groups.insert(groups.end(), more.begin(), more.end());
  }
  bool is_strict = true;
  for (const auto& [group, required] : groups) {
    const auto is_in_group = [&nodes = group](const NodeId& node) {
      return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
    };
    const auto acked = std::count_if(reply.acked.begin(), reply.acked.end(), is_in_group);
    const auto hinted = std::count_if(reply.hinted.begin(), reply.hinted.end(),
                                      [&](const StandIn& hint) { return is_in_group(hint.owner); });
    is_strict = is_strict && acked >= required;
    if ((bucket.mode == QuorumMode::sloppy ? acked + hinted : acked) < required) return false;
  }
  return (reply.is_strict == is_strict || (is_strict && may_have_read)) &&
         std::all_of(reply.acked.begin(), reply.acked.end(), is_owner) &&
         std::none_of(reply.hinted.begin(), reply.hinted.end(),
                      [&](const StandIn& hint) { return is_owner(hint.node); });
}

/// Replies do not name their coordinator: it was an owner or a node without a replica.
bool is_true_by_any(const Nodes& owners,
                    const std::function<bool(const NodeId& coordinator)>& is_true) {
  return std::any_of(owners.begin(), owners.end(), is_true) || is_true(NodeId{});
}

/// A coordinator's claim about a read.
struct Answered {
  const SimKey& key;
  /// As requested; may be the default.
  QuorumSize r;
  const GetReply& reply;
  std::set<NodeId> owners;
  /// The reply claims this, or reports an absence that must be confirmed.
  bool needs_owners = false;
};

/// Whether the reply names enough nodes of every group.
bool is_enough(const Answered& answered, const BucketProperties& bucket,
               const std::vector<Group>& groups) {
  const GetReply& reply = answered.reply;
  // Fallbacks do not count in per-datacenter quorums, unless a stale session asked all nodes.
  const bool has_all =
      answered.owners.size() + reply.fallbacks.size() >= static_cast<std::size_t>(bucket.n);
  const bool fallbacks_count = bucket.mode == QuorumMode::sloppy && (groups.size() == 1 || has_all);
  const auto fallbacks = fallbacks_count ? static_cast<int>(reply.fallbacks.size()) : 0;
  return std::all_of(groups.begin(), groups.end(), [&](const Group& group) {
    const auto owners = static_cast<int>(
        std::count_if(group.owners.begin(), group.owners.end(),
                      [&](const NodeId& owner) { return answered.owners.contains(owner); }));
    // A stale session asks more than R nodes, and reports fewer than those as not strict.
    return owners + fallbacks >= group.required &&
           (!answered.needs_owners || owners >= group.required);
  });
}

bool is_true_of(const Answered& answered, const Simulation::Placement& placement) {
  const Ring& ring = *placement.ring;
  const BucketProperties& bucket = placement.layout.properties_of(answered.key.bucket);
  const QuorumSize r = answered.r.is_default() ? bucket.r : answered.r;
  const Nodes owners = ring.preference_list(answered.key.slot(), bucket.n);
  const auto is_owner = [&](const NodeId& node) {
    return std::find(owners.begin(), owners.end(), node) != owners.end();
  };
  const std::vector<NodeId>& fallbacks = answered.reply.fallbacks;
  return std::all_of(answered.owners.begin(), answered.owners.end(), is_owner) &&
         std::none_of(fallbacks.begin(), fallbacks.end(), is_owner) &&
         is_true_by_any(owners, [&](const NodeId& coordinator) {
           return is_enough(answered, bucket, groups_of(ring, owners, r, coordinator));
         });
}

class QuorumChecker final : public Checker {
 public:
  using Checker::Checker;

  // The simulation records only the layouts that move slots.
  void on_message(int, const Message& message) override {
    const auto* change = get_if<LayoutChange>(&message.body);
    if (change == nullptr) return;
    auto next = decode_layout(change->layout);
    if (!next) return;
    if (auto ring = cluster().known_ring_of(*next)) {
      proposed_.push_back({std::move(*next), std::move(ring)});
    }
  }

  void on_item_listed(const Started& started, const GetReply& reply, const Object& item) override {
    on_read(started, reply, item);
  }

  // R distinct owners answered, or fallbacks where those may count.
  void on_read(const Started& started, const GetReply& reply, const Object& found) override {
    const bool is_confirmed = started.planned.confirms_absence && found.live_count() == 0;
    const Answered answered{started.key,
                            started.planned.quorum,
                            reply,
                            {reply.answered.begin(), reply.answered.end()},
                            reply.is_strict || is_confirmed};
    const bool is_right =
        answered.owners.size() == reply.answered.size() &&
        was_ever_true([&](const Simulation::Placement& at) { return is_true_of(answered, at); }) &&
        (reply.fallbacks.empty() || !reply.object.empty() || may_be_absent(started, reply));
    if (!is_right) {
      report("I9", "a read of " + started.key.text() +
                       " at R=" + cluster().size_of(started).text() + " was answered by " +
                       std::to_string(reply.answered.size()) + " owners and " +
                       std::to_string(reply.fallbacks.size()) + " fallbacks" +
                       (reply.is_strict ? ", and called strict" : "") +
                       (is_confirmed ? ", and found nothing" : ""));
    }
  }

  // W distinct nodes hold the write durably: owners as replicas, fallbacks as hints.
  void on_acknowledged(const Started& started, const WriteReply& reply,
                       const Acked& acked) override {
    const Reached& reached = acked.reached;
    const Slot slot = started.key.slot();
    const PlannedKind kind = started.planned.kind;
    const Claimed claimed{started.key, started.planned.quorum, reply,
                          kind == PlannedKind::overwrite || is_remove(kind)};
    std::set<NodeId> distinct(reply.acked.begin(), reply.acked.end());
    for (const StandIn& hint : reply.hinted) distinct.insert(hint.node);
    const bool is_right = was_ever_true([&](const Simulation::Placement& placement) {
      const int n = placement.layout.properties_of(started.key.bucket).n;
      return is_true_by_any(placement.ring->preference_list(slot, n), [&](const NodeId& node) {
        return is_true_of(claimed, placement, node);
      });
    });
    if (!is_right || distinct.size() != reply.acked.size() + reply.hinted.size()) {
      report("I9", started.value + " was acknowledged by too few distinct nodes");
    }
    const auto check_one = [&](const NodeId& holder, const std::optional<Object>& held) {
      const int node = simulation().host_of(holder);
      if (faults().has_lost_data(node) || !held ||
          history().has_reached(started.key, *held, reached)) {
        return;
      }
      report("I9", started.value + " was acknowledged by " + std::to_string(node) +
                       " but is not durable there");
    };
    for (const NodeId& node : reply.acked) {
      // The node may have handed its replica over since.
      if (!cluster().owns_now(node, started.key)) continue;
      check_one(node, cluster().copy_of(simulation().host_of(node), started.key));
    }
    const Nodes leaving = idle_members(cluster().placed());
    for (const StandIn& hint : reply.hinted) {
      if (!cluster().owns_now(hint.owner, started.key)) continue;
      Object held = cluster().hint_of(simulation().host_of(hint.node), hint.owner, started.key);
      // The hint may have been delivered before the reply arrived, and lost by the owner since.
      const int owner = simulation().host_of(hint.owner);
      const auto owned = cluster().copy_of(owner, started.key);
      if (!owned || faults().has_lost_data(owner)) continue;
      held.join(*owned);
      // A leaving node turns its hints into replicas and hands them to the owners.
      Nodes takers{hint.node};
      if (std::find(leaving.begin(), leaving.end(), hint.node) != leaving.end()) {
        const Nodes owners = cluster().owners_of(started.key);
        takers.insert(takers.end(), owners.begin(), owners.end());
      }
      for (const NodeId& taker : takers) {
        const auto copy = cluster().copy_of(simulation().host_of(taker), started.key);
        if (copy) held.join(*copy);
      }
      check_one(hint.node, held);
    }
  }

 private:
  // B34: fallbacks without the key count only beside an owner, and not where owners are required.
  bool may_be_absent(const Started& started, const GetReply& reply) const {
    const auto allows = [&](const Simulation::Placement& at) {
      const BucketProperties& bucket = at.layout.properties_of(started.key.bucket);
      const QuorumSize r = started.planned.quorum.is_default() ? bucket.r : started.planned.quorum;
      return r != QuorumSize::all() &&
             (started.repairs_in_background || bucket.read_repair != ReadRepair::blocking);
    };
    return !reply.answered.empty() && !reply.is_strict && was_ever_true(allows);
  }

  bool was_ever_true(const std::function<bool(const Simulation::Placement&)>& condition) const {
    const auto& placements = simulation().placements();
    return std::any_of(placements.rbegin(), placements.rend(), condition) ||
           std::ranges::any_of(proposed_, condition);
  }

  std::vector<Simulation::Placement> proposed_;
};

}  // namespace

std::unique_ptr<Checker> make_quorum_checker(const Evidence& evidence) {
  return std::make_unique<QuorumChecker>(evidence);
}

}  // namespace dynakv::checks
