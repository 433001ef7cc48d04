// Whether the nodes that a reply names are as many owners and fallbacks as it says (I9). While
// slots move, requests begin again under the next layout, so an answer must be right under some
// layout.
#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "dynakv/domain/slot_moves.h"
#include "dynakv/sim/oracle.h"

namespace dynakv {
namespace {

using Nodes = std::vector<NodeId>;

/// Owners that count together, and how many of them are enough.
struct Group {
  Nodes owners;
  int required = 0;
};

/// What a quorum of this size is, when `coordinator` counts it.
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
  for (const auto& [datacenter, part] : parts) groups.push_back(group(part));
  return groups;
}

/// What a coordinator says of a write.
struct Claimed {
  const SimKey& key;
  /// What the request itself wants.
  QuorumSize w;
  const WriteReply& reply;
};

/// Whether it is right under these owners, and if `coordinator` was the one who says so.
bool is_true_of(const Claimed& claimed, const Simulation::Placement& placement,
                const NodeId& coordinator) {
  const auto& [key, wish, reply] = claimed;
  const auto& [layout, shared_ring] = placement;
  const Ring& ring = *shared_ring;
  const Slot slot = slot_of(token_of_key(key.name));
  const BucketProperties& bucket = layout.properties_of(key.bucket);
  const BucketProperties& other_bucket = layout.other_properties_of(key.bucket);
  const auto is_owner = [&, copies = layout.copies_of(key.bucket)](const NodeId& node) {
    return ring.owns(node, slot, copies);
  };
  const QuorumSize w = wish.is_default() ? bucket.w : wish;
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
  return reply.is_strict == is_strict &&
         std::all_of(reply.acked.begin(), reply.acked.end(), is_owner) &&
         std::none_of(reply.hinted.begin(), reply.hinted.end(),
                      [&](const StandIn& hint) { return is_owner(hint.node); });
}

/// Replies do not name their coordinators: it was an owner, or somebody that has no copy.
bool is_true_by_any(const Nodes& owners,
                    const std::function<bool(const NodeId& coordinator)>& is_true) {
  return std::any_of(owners.begin(), owners.end(), is_true) || is_true(NodeId{});
}

}  // namespace

Oracle::Datacenters Oracle::datacenters_of(const Started& started,
                                           std::span<const NodeId> nodes) const {
  const QuorumSize size = size_of(started);
  Datacenters found;
  if (size == QuorumSize::each_majority()) {
    for (int i = 0; i < plan_.datacenter_count; ++i) found.insert(i);
  }
  if (size != QuorumSize::local_majority() || nodes.empty()) return found;
  const auto datacenter_of = [&](const NodeId& node) {
    return simulation_.host_of(node) % plan_.datacenter_count;
  };
  const int here = datacenter_of(nodes.front());
  const auto is_here = [&](const NodeId& node) { return datacenter_of(node) == here; };
  // A coordinator without a copy counts owners everywhere.
  const Nodes owners = owners_of(started.key);
  const auto needed = std::count_if(owners.begin(), owners.end(), is_here) / 2 + 1;
  if (std::count_if(nodes.begin(), nodes.end(), is_here) >= needed) found.insert(here);
  return found;
}

bool Oracle::was_ever_true(
    const std::function<bool(const Simulation::Placement&)>& condition) const {
  const auto& placements = simulation_.placements();
  return std::any_of(placements.rbegin(), placements.rend(), condition);
}

bool Oracle::owns_now(const NodeId& node, const SimKey& key) const {
  const Slot slot = slot_of(token_of_key(key.name));
  return simulation_.ring().owns(node, slot, placed().copies_of(key.bucket));
}

// I9: W distinct nodes hold the write durably, owners in their copies, fallbacks in hints.
void Oracle::check_holders(const Started& started, const WriteReply& reply,
                           const Reached& reached) {
  const Slot slot = slot_of(token_of_key(started.key.name));
  const Claimed claimed{started.key, started.planned.quorum, reply};
  std::set<NodeId> distinct(reply.acked.begin(), reply.acked.end());
  for (const StandIn& hint : reply.hinted) distinct.insert(hint.node);
  const bool is_right = was_ever_true([&](const Simulation::Placement& placement) {
    const int n = placement.layout.properties_of(started.key.bucket).n;
    return is_true_by_any(placement.ring->preference_list(slot, n),
                          [&](const NodeId& node) { return is_true_of(claimed, placement, node); });
  });
  if (!is_right || distinct.size() != reply.acked.size() + reply.hinted.size()) {
    report("I9", started.value + " was acknowledged by too few distinct nodes");
  }
  const auto check_one = [&](const NodeId& holder, const std::optional<Object>& held) {
    const int node = simulation_.host_of(holder);
    if (lossy_nodes_.contains(node) || !held || has_reached(started.key, *held, reached)) return;
    report("I9", started.value + " was acknowledged by " + std::to_string(node) +
                     " but is not durable there");
  };
  for (const NodeId& node : reply.acked) {
    // It may have handed its copy over since.
    if (owns_now(node, started.key))
      check_one(node, copy_of(simulation_.host_of(node), started.key));
  }
  const Nodes leaving = idle_members(placed());
  for (const StandIn& hint : reply.hinted) {
    if (!owns_now(hint.owner, started.key)) continue;
    Object held = hint_of(simulation_.host_of(hint.node), hint.owner, started.key);
    // It may have come home before the client heard of it, to an owner that has lost it since.
    const int owner = simulation_.host_of(hint.owner);
    const auto owned = copy_of(owner, started.key);
    if (!owned || lossy_nodes_.contains(owner)) continue;
    held.join(*owned);
    // Who leaves takes its hints for copies of its own, and gives these to the owners.
    Nodes takers{hint.node};
    if (std::find(leaving.begin(), leaving.end(), hint.node) != leaving.end()) {
      const Nodes owners = owners_of(started.key);
      takers.insert(takers.end(), owners.begin(), owners.end());
    }
    for (const NodeId& taker : takers) {
      const auto copy = copy_of(simulation_.host_of(taker), started.key);
      if (copy) held.join(*copy);
    }
    check_one(hint.node, held);
  }
}

namespace {

/// What a coordinator says of a read.
struct Answered {
  const SimKey& key;
  /// What the request itself wants.
  QuorumSize r;
  const GetReply& reply;
  std::set<NodeId> owners;
};

/// Whether these groups have answered, as far as the reply says so.
bool is_enough(const Answered& answered, const BucketProperties& bucket,
               const std::vector<Group>& groups) {
  const GetReply& reply = answered.reply;
  // Not where each datacenter counts, unless a session that is behind has asked for all.
  const bool has_all =
      answered.owners.size() + reply.fallbacks.size() >= static_cast<std::size_t>(bucket.n);
  const bool fallbacks_count = bucket.mode == QuorumMode::sloppy && (groups.size() == 1 || has_all);
  const auto fallbacks = fallbacks_count ? static_cast<int>(reply.fallbacks.size()) : 0;
  return std::all_of(groups.begin(), groups.end(), [&](const Group& group) {
    const auto owners = static_cast<int>(
        std::count_if(group.owners.begin(), group.owners.end(),
                      [&](const NodeId& owner) { return answered.owners.contains(owner); }));
    // A session that is behind asks for more than its R, and calls less than that not strict.
    return owners + fallbacks >= group.required && (!reply.is_strict || owners >= group.required);
  });
}

bool is_true_of(const Answered& answered, const Simulation::Placement& placement) {
  const Ring& ring = *placement.ring;
  const BucketProperties& bucket = placement.layout.properties_of(answered.key.bucket);
  const QuorumSize r = answered.r.is_default() ? bucket.r : answered.r;
  const Nodes owners = ring.preference_list(slot_of(token_of_key(answered.key.name)), bucket.n);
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

}  // namespace

// I9: R distinct owners, or fallbacks where those may count.
void Oracle::check_who_answered(const Started& started, const GetReply& reply) {
  const Answered answered{
      started.key, started.planned.quorum, reply, {reply.answered.begin(), reply.answered.end()}};
  const bool is_right =
      answered.owners.size() == reply.answered.size() &&
      was_ever_true([&](const Simulation::Placement& at) { return is_true_of(answered, at); }) &&
      // A fallback that has nothing gives no answer that counts (B34).
      (reply.fallbacks.empty() || !reply.object.empty());
  if (!is_right) {
    report("I9", "a read of " + started.key.text() + " at R=" + size_of(started).text() +
                     " was answered by " + std::to_string(reply.answered.size()) + " owners and " +
                     std::to_string(reply.fallbacks.size()) + " fallbacks" +
                     (reply.is_strict ? ", and called strict" : ""));
  }
}

bool Oracle::must_be_listed(const SimKey& key, Instant begun) const {
  const auto at = histories_.find(key);
  if (plan_.exceeds_loss_budget || was_resized(key.bucket) || at == histories_.end()) return false;
  // Until a node knows what it forgot, its copies count.
  const bool is_forgetful = std::any_of(losses_.begin(), losses_.end(), [&](const auto& loss) {
    return !loss.second.recognised_at || begun < *loss.second.recognised_at;
  });
  if (is_forgetful) return false;
  const History& history = at->second;
  const bool may_be_gone =
      std::any_of(history.writes.begin(), history.writes.end(),
                  [](const Write* write) { return is_remove(write->kind) || write->has_lifetime; });
  const BucketProperties& bucket = bucket_of(key);
  const int r = bucket.r.resolve(bucket.n).value_or(bucket.n);
  return !may_be_gone &&
         std::any_of(history.acked.begin(), history.acked.end(), [&](const Acked& acked) {
           return acked.at < begun && acked.is_strict && acked.in.empty() && acked.w + r > bucket.n;
         });
}

}  // namespace dynakv
