#include "dynakv/protocol/strong/voters.h"

#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {

Voters::Voters(const ClusterView& view, BytesView keyspace, Slot slot) {
  const Ring& ring = view.ring();
  for (const std::uint16_t owner : ring.owners(slot, view.layout().properties_of(keyspace).n)) {
    voters_.push_back({.node = ring.node(owner), .is_owner = true});
    ++owner_count_;
  }
  if (view.layout().move.stage == MoveStage::settled) return;
  for (const std::uint16_t other :
       ring.others(slot, view.layout().other_properties_of(keyspace).n)) {
    const auto known = std::ranges::find(voters_, ring.node(other), &Voter::node);
    if (known != voters_.end()) {
      known->is_other = true;
    } else {
      voters_.push_back({.node = ring.node(other), .is_other = true});
    }
    ++other_count_;
  }
}

template <typename CountsAsOwner, typename CountsAsOther>
bool Voters::is_quorum(CountsAsOwner as_owner, CountsAsOther as_other) const {
  int owners = 0;
  int others = 0;
  for (const Voter& voter : voters_) {
    if (voter.is_owner && as_owner(voter)) ++owners;
    if (voter.is_other && as_other(voter)) ++others;
  }
  return owners >= majority() && (other_count_ == 0 || others > other_count_ / 2 ||
                                  canary(StrongCanary::move_needs_one_majority));
}

void Voters::begin_round() {
  for (Voter& voter : voters_) voter.has_granted = voter.is_complete = false;
}

void Voters::grant(const NodeId& node, bool is_complete) {
  const auto voter = std::ranges::find(voters_, node, &Voter::node);
  if (voter == voters_.end()) return;
  voter->has_granted = true;
  voter->is_complete = is_complete || canary(StrongCanary::incomplete_owner_counts);
}

bool Voters::has_quorum() const {
  return is_quorum([](const Voter& voter) { return voter.is_complete; },
                   [](const Voter& voter) { return voter.has_granted; });
}

Voters::Subset Voters::granted() const {
  Subset subset = 0;
  for (std::size_t i = 0; i < voters_.size(); ++i) subset |= voters_[i].has_granted ? 1U << i : 0;
  return subset;
}

Voters::Subset Voters::subset_of(const NodeId& node) const {
  const auto voter = std::ranges::find(voters_, node, &Voter::node);
  return voter == voters_.end() ? 0 : 1U << (voter - voters_.begin());
}

bool Voters::can_reach_quorum(const Reachability& peers, const NodeId& self, Subset among) const {
  const auto is_reachable = [&](const Voter& voter) {
    return contains(among, voter) && (voter.node == self || peers.is_usable(voter.node));
  };
  return is_quorum(is_reachable, is_reachable);
}

bool Voters::lacks_complete_owners(const Reachability& peers, const NodeId& self) const {
  const auto may_count = [&](const Voter& voter) {
    return voter.has_granted ? voter.is_complete
                             : voter.node == self || peers.is_usable(voter.node);
  };
  return !is_quorum(may_count, [](const Voter&) { return true; });
}

int Voters::reachable_owner_count(const Reachability& peers, const NodeId& self) const {
  return static_cast<int>(std::ranges::count_if(voters_, [&](const Voter& voter) {
    return voter.is_owner && (voter.node == self || peers.is_usable(voter.node));
  }));
}

}  // namespace dynakv::strong
