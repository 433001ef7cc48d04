// A quorum that must be met in each of several groups of nodes at once: one group in a settled
// cluster, one for each layout that counts while layouts change (DESIGN §5 rule 7), and one for
// each datacenter where a request asks for that.
//
// A group is met, has failed, or waits, and the whole follows from these (as quorum/joint does in
// etcd's raft): it is met when each group is, and has failed as soon as one has.
//
// Invariant 1: a node that is in several groups counts once in each.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>

#include "dynakv/base/short_list.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/bucket/quorum.h"

namespace dynakv {

/// Each of nine copies in a datacenter of its own, under two layouts.
inline constexpr std::size_t kQuorumGroupsMax = 18;

/// Bit g stands for group g.
using GroupSet = std::uint32_t;

/// Who is in which group, and how many of each are enough.
class QuorumGroups {
 public:
  struct Member {
    NodeId node;
    GroupSet groups = 0;

    bool operator==(const Member&) const = default;
  };

  /// No group yet.
  QuorumGroups() = default;
  /// One group.
  QuorumGroups(std::span<const NodeId> nodes, int required) { add(nodes, required); }

  /// One more group. REQUIRES: its nodes are distinct; fewer than kQuorumGroupsMax groups so far.
  void add(std::span<const NodeId> nodes, int required);
  /// Nodes that no group waits for, unless they are in one already.
  void add_uncounted(std::span<const NodeId> nodes);

  std::size_t count() const { return count_; }
  /// REQUIRES: group < count().
  int required(std::size_t group) const { return required_[group]; }
  int required_in_all() const { return std::accumulate(required_.begin(), required_.end(), 0); }
  /// Each node once, in the order in which they were added.
  const ShortList<Member>& members() const { return members_; }

 private:
  friend class JointCount;

  Member& member(const NodeId& node);

  std::size_t count_ = 0;
  std::array<std::uint8_t, kQuorumGroupsMax> required_{};
  ShortList<Member> members_;
};

/// Counts what the nodes of each group have said.
class JointCount {
 public:
  /// Of no group: met from the start on.
  JointCount() = default;
  explicit JointCount(const QuorumGroups& groups);

  /// A node of these groups has said yes.
  void add_yes(GroupSet groups) { add(groups, yes_); }
  /// A node of these groups may still say yes.
  void add_open(GroupSet groups) { add(groups, open_); }

  QuorumState state() const;
  /// How many have said yes in the group that lacks most, and how many it needs.
  int yes_count() const { return yes_[furthest()]; }
  int required() const { return required_[furthest()]; }

 private:
  using Counts = std::array<std::uint8_t, kQuorumGroupsMax>;

  std::size_t furthest() const;

  static void add(GroupSet groups, Counts& counts) {
    for (; groups != 0; groups &= groups - 1)
      ++counts[static_cast<std::size_t>(std::countr_zero(groups))];
  }

  std::size_t group_count_ = 0;
  Counts required_{};
  Counts yes_{};
  Counts open_{};
};

}  // namespace dynakv
