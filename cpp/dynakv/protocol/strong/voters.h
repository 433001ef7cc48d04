// The owners of a partition in one round of asks, and whether they form a quorum: a majority of the
// owners, and during a move a majority of the other group as well. Fallbacks never count.
#pragma once

#include <algorithm>
#include <cstdint>

#include "dynakv/base/short_list.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv::strong {

class Voters {
 public:
  struct Voter {
    NodeId node;
    /// In the group that is read, and in the other one.
    bool is_owner = false;
    bool is_other = false;
    bool has_granted = false;
    /// It counts in the group that is read.
    bool is_complete = false;
  };

  /// A bit for each place in all().
  using Subset = std::uint32_t;
  static constexpr Subset kAll = ~Subset{0};

  Voters() = default;
  /// In the order of the ring, the group that is read first.
  Voters(const ClusterView& view, BytesView keyspace, Slot slot);

  const ShortList<Voter>& all() const { return voters_; }
  int owner_count() const { return owner_count_; }
  int majority() const { return owner_count_ / 2 + 1; }
  /// The number of owners that intersects every majority.
  int blocking_count() const { return owner_count_ - owner_count_ / 2; }

  void begin_round();
  void grant(const NodeId& node, bool is_complete);
  bool has_quorum() const;
  Subset granted() const;
  /// Empty for a node that is no voter.
  Subset subset_of(const NodeId& node) const;
  /// REQUIRES: the voter is an element of all().
  bool contains(Subset subset, const Voter& voter) const {
    return (subset >> (&voter - voters_.data()) & 1U) != 0;
  }
  /// The voters that can be reached would form a quorum.
  bool can_reach_quorum(const Reachability& peers, const NodeId& self, Subset among = kAll) const;
  /// All that can be reached have granted, and too few of them are complete.
  bool lacks_complete_owners(const Reachability& peers, const NodeId& self) const;
  int reachable_owner_count(const Reachability& peers, const NodeId& self) const;

 private:
  template <typename CountsAsOwner, typename CountsAsOther>
  bool is_quorum(CountsAsOwner as_owner, CountsAsOther as_other) const;

  ShortList<Voter> voters_;
  int owner_count_ = 0;
  int other_count_ = 0;
};

}  // namespace dynakv::strong
