// Which nodes are worth sending a request to: those that this node (or client) is connected to and
// does not suspect. Connections and suspicions change routing, never ownership (I17).
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/base/find_sorted.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/membership/health_messages.h"
#include "dynakv/protocol/messages/membership/symptom.h"

namespace dynakv {

/// A verdict of NodeHealth.
struct Sickness {
  Symptom symptom = Symptom::none;
  bool is_stalled = false;

  bool operator==(const Sickness&) const = default;
};
using SickNodes = std::map<NodeId, Sickness>;

class Reachability {
 public:
  void set_up(const NodeId& node) {
    const auto at = std::lower_bound(up_.begin(), up_.end(), node);
    if (at == up_.end() || *at != node) up_.insert(at, node);
    ++contact_change_count_;
  }
  void set_down(const NodeId& node) {
    contact_change_count_ += std::erase(up_, node);
    transferred_at_.erase(node);
  }
  bool is_up(const NodeId& node) const { return find_sorted(up_, node) != up_.end(); }
  /// In their order.
  const std::vector<NodeId>& up() const { return up_; }

  void set_suspect(const NodeId& node, bool is_suspect) {
    const bool is_change = is_suspect ? suspects_.insert(node).second : suspects_.erase(node) != 0;
    contact_change_count_ += is_change ? 1 : 0;
  }
  bool is_suspect(const NodeId& node) const {
    return !suspects_.empty() && suspects_.contains(node);
  }
  const std::set<NodeId>& suspects() const { return suspects_; }
  /// Counts the changes of the connections and of the suspects.
  std::uint64_t contact_change_count() const { return contact_change_count_; }

  /// By its own report, the node's disk takes no new data.
  void set_full(const NodeId& node, bool is_full) {
    if (is_full) {
      full_.insert(node);
    } else {
      full_.erase(node);
    }
  }
  bool is_full(const NodeId& node) const { return full_.contains(node); }
  bool has_full() const { return !full_.empty(); }
  /// The same, as if the nodes with full disks were down.
  Reachability without_full() const {
    Reachability rest = *this;
    std::erase_if(rest.up_, [this](const NodeId& node) { return is_full(node); });
    return rest;
  }

  /// They include this node itself if its disk is sick. A sick node stays usable.
  void set_sick(SickNodes sick) { sick_ = std::move(sick); }
  const SickNodes& sick() const { return sick_; }
  bool has_sick() const { return !sick_.empty(); }
  bool is_sick(const NodeId& node) const { return has_sick() && sick_.contains(node); }
  bool is_stalled(const NodeId& node) const { return is_sick(node) && sick_.at(node).is_stalled; }
  /// The first of the usable nodes that is healthy, or else not stalled, or else any. `self` counts
  /// as usable. Nil if there is none.
  NodeId healthiest(std::span<const NodeId> nodes, const NodeId& self = {}) const {
    NodeId best;
    for (const NodeId& node : nodes) {
      if (node != self && !is_usable(node)) continue;
      if (!is_sick(node)) return node;
      if (best.is_nil() || (is_stalled(best) && !is_stalled(node))) best = node;
    }
    return best;
  }

  /// The same, but a node that is sick without being stalled keeps its place.
  NodeId first_working(std::span<const NodeId> nodes, const NodeId& self) const {
    const auto at = std::ranges::find_if(nodes, [&](const NodeId& node) {
      return node == self || (is_usable(node) && !is_stalled(node));
    });
    return at != nodes.end() ? *at : first_usable(nodes);
  }

  /// A TransferNotice has come for the link to the node.
  void note_transfer(Instant now, const NodeId& node) {
    if (is_up(node)) transferred_at_[node] = now;
  }
  /// When the last one came; long ago if none has.
  Instant transferred_at(const NodeId& node) const {
    const auto at = transferred_at_.find(node);
    return at != transferred_at_.end() ? at->second : Instant{} - seconds(3600);
  }
  /// A large message is on its way to or from the node, and its notices come without a gap.
  bool is_transferring(Instant now, const NodeId& node) const {
    return now - transferred_at(node) < TransferNotice::kInterval * 3;
  }
  /// The same for any of the wanted nodes, but a gap of a lost packet is tolerated.
  template <typename Predicate>
  bool has_transfer(Instant now, const Predicate& is_wanted) const {
    return std::ranges::any_of(transferred_at_, [&](const auto& each) {
      return now - each.second < kTransferGapMax && is_wanted(each.first);
    });
  }
  /// Whether a request that has waited for the node since `since`, or its reply, may still be
  /// crossing a slow link. A notice names no message, so it explains only a limited wait.
  bool may_be_in_transit(Instant now, const NodeId& node, Instant since) const {
    return now - transferred_at(node) < kTransferGapMax && now - since < kTransitTimeMax &&
           !is_stalled(node);
  }

  /// Connected, and not suspected.
  bool is_usable(const NodeId& node) const { return is_up(node) && !is_suspect(node); }
  /// How many of the nodes are usable; `self` always is.
  int usable_count(std::span<const NodeId> nodes, const NodeId& self) const {
    return static_cast<int>(std::count_if(nodes.begin(), nodes.end(), [&](const NodeId& node) {
      return node == self || is_usable(node);
    }));
  }
  /// The first usable one; nil when there is none.
  NodeId first_usable(std::span<const NodeId> nodes) const {
    const auto at = std::find_if(nodes.begin(), nodes.end(),
                                 [this](const NodeId& node) { return is_usable(node); });
    return at == nodes.end() ? NodeId{} : *at;
  }

 private:
  /// Longer than TCP usually needs to recover from a lost packet.
  static constexpr Duration kTransferGapMax = seconds(1);
  static constexpr Duration kTransitTimeMax = seconds(120);

  /// Sorted: each round of gossip takes a copy.
  std::vector<NodeId> up_;
  std::set<NodeId> suspects_;
  std::uint64_t contact_change_count_ = 0;
  std::set<NodeId> full_;
  SickNodes sick_;
  std::map<NodeId, Instant> transferred_at_;
};

}  // namespace dynakv
