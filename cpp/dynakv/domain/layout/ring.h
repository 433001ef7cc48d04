// Ring: which nodes hold a slot, and the order in which others stand in for them.
//
// It is one flat table, computed once for each version of the layout, and routing is one lookup.
// The owners are those that the layout names. The fallbacks, and all nodes of a first layout, come
// from the draft in placement.h.
//
// While slots move, each has a second group of owners, which are written to as well. The walk
// begins with those that are read.
//
// Invariants: 1. the table is a pure function of the layout, whatever the order of its members;
// 2. no walk names one node twice; 3. immutable after build.
//
// Source: Dynamo §4.2, §4.3 and §6.2 (strategy 3).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/layout/claims.h"
#include "dynakv/domain/layout/layout.h"

namespace dynakv {

/// Owners and fallbacks kept for each slot; unit: nodes; 16 leaves 7 fallbacks to the largest N.
inline constexpr std::size_t kWalkLength = 16;

class Ring {
 public:
  /// `before`: a ring of the same cluster, or null. Where the members are the same, its draft is
  /// not made again: that takes some 50 ms.
  static Ring build(const Layout& layout, const Ring* before = nullptr);

  std::size_t member_count() const { return nodes_.size(); }

  /// Member indices, all different, min(kWalkLength, members) of them: the first N are the owners
  /// for a bucket with that N, the rest the fallbacks in order.
  std::span<const std::uint16_t> walk(Slot slot) const {
    return std::span(table_).subspan(to_number(slot) * walk_length_, walk_length_);
  }

  /// The member that an index of a walk means; indices count the members in order of their ids.
  /// REQUIRES: member_index < member_count().
  const NodeId& node(std::uint16_t member_index) const {
    DYNAKV_CHECK(member_index < nodes_.size());
    return nodes_[member_index];
  }
  std::optional<std::uint16_t> index_of(const NodeId& id) const;

  /// The member's datacenter; they are numbered from 0 on, by their names.
  std::uint16_t datacenter_of(std::uint16_t member_index) const {
    return datacenters_[member_index];
  }
  bool has_datacenters() const { return has_datacenters_; }

  /// The first `n` members of the walk, or all of them when there are fewer. REQUIRES: n >= 0.
  std::span<const std::uint16_t> owners(Slot slot, int n) const { return first_of(walk(slot), n); }
  std::vector<NodeId> preference_list(Slot slot, int n) const;

  /// The slot's other group of owners, while it moves: member indices, in their order.
  std::span<const std::uint16_t> others(Slot slot, int n) const {
    if (others_.owners.empty()) return {};
    return first_of(others_.owners_of(to_number(slot)), n);
  }

  /// True when `id` is among the first `n` of the slot's walk, or of its other owners.
  bool owns(const NodeId& id, Slot slot, int n) const;

  /// False for who is on its way out, or no member.
  bool may_stand_in(const NodeId& id) const;

  /// The place of a member among the owners of a slot, from 1 on: it holds the buckets with at
  /// least so many copies. More than any N when it is none of them.
  int place_of(std::uint16_t member_index, Slot slot) const;

  /// The nodes that own a slot together with `id`, for buckets with `n` copies, in order of ids.
  std::vector<NodeId> sharing_with(const NodeId& id, int n) const;

  /// For each member index, the number of slots it owns for buckets with `n` copies.
  std::vector<std::uint32_t> slots_owned(int n) const;

 private:
  /// The walks that placement.h gives out, by the members that it knew.
  struct Draft {
    std::vector<Place> places;
    std::vector<std::uint16_t> table;
  };

  static std::span<const std::uint16_t> first_of(std::span<const std::uint16_t> members, int n) {
    DYNAKV_CHECK(n >= 0);
    return members.first(std::min(members.size(), static_cast<std::size_t>(n)));
  }

  std::vector<NodeId> nodes_;
  std::vector<std::uint16_t> datacenters_;
  /// More than one.
  bool has_datacenters_ = false;
  /// walk_length_ entries for each slot.
  std::vector<std::uint16_t> table_;
  std::size_t walk_length_ = 0;
  Assignment others_;
  std::shared_ptr<const Draft> draft_;
};

/// Where a node or client gets the ring of a layout; empty = it builds its own. A pure function, so
/// that many of them in one process may share one result.
using RingSource = std::function<std::shared_ptr<const Ring>(const Layout&)>;

}  // namespace dynakv
