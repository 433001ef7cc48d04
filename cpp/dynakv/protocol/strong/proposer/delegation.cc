#include "dynakv/protocol/strong/proposer/delegation.h"

#include <algorithm>

#include "dynakv/protocol/storage/space_rule.h"

namespace dynakv::strong {
namespace {

/// A failover costs one ballot, or two. After this many, requests are relayed for this time.
constexpr int kRivalryLostCount = 3;
constexpr Duration kRivalryTime = seconds(5);
constexpr Duration kLackOfSpaceTime = seconds(2);

}  // namespace

ForwardTarget Delegation::choose(Instant now, const Partition& partition,
                                 bool has_lost_ballot) const {
  const bool may_vote = shared_.voter.may_vote();
  NodeId delegate = copier_.source_since(partition.name, now - shared_.options.delegate_after);
  if (!may_vote || has_lost_ballot) {
    const NodeId other = other_proposer(now, partition, may_vote);
    if (!other.is_nil()) delegate = other;
  }
  const auto lack = lacks_space_until_.find(partition.head.slot());
  const bool lacks_space = lack != lacks_space_until_.end() && now < lack->second;
  if (lacks_space || is_full(shared_.partitions.store())) {
    const NodeId other = other_proposer(now, partition, false);
    if (!other.is_nil() && (lacks_space || !shared_.view.is_full(other) || lags(partition.head))) {
      delegate = other;
    }
  }
  if (!delegate.is_nil()) return {delegate, partition.head.slot()};
  return {relay(now, partition), partition.head.slot(), true};
}

NodeId Delegation::other_proposer(Instant now, const Partition& partition, bool is_fit) const {
  NodeId last_resort;
  for (const Voters::Voter& voter : partition.voters.all()) {
    const bool is_self = voter.node == shared_.identity.id();
    if (is_self && is_fit) return {};
    if (is_self || !voter.is_owner || !shared_.view.is_usable(voter.node)) continue;
    const bool lacks_space = shared_.view.is_full(voter.node);
    if (!lacks_space && !health_.is_poor_proposer(now, voter.node, partition.head.slot()))
      return voter.node;
    if (last_resort.is_nil() || !lacks_space) last_resort = voter.node;
  }
  return last_resort;
}

void Delegation::note_refusal(Instant now, Slot slot, Stamp ballot, const NodeId& owner) {
  Rivalry& rivalry = rivalries_[slot];
  if (ballot == rivalry.last_ballot) return;
  const int before = now < rivalry.until ? std::min(rivalry.lost_count, kRivalryLostCount) : 0;
  rivalry = {before + 1, ballot, now + kRivalryTime, owner};
}

void Delegation::note_lack_of_space(Instant now, Slot slot) {
  lacks_space_until_[slot] = now + kLackOfSpaceTime;
}

NodeId Delegation::relay(Instant now, const Partition& partition) const {
  const auto at = rivalries_.find(partition.head.slot());
  if (at == rivalries_.end()) return {};
  const Rivalry& rivalry = at->second;
  if (now >= rivalry.until || rivalry.lost_count < kRivalryLostCount ||
      !shared_.view.is_usable(rivalry.witness) ||
      health_.is_poor_proposer(now, rivalry.witness, partition.head.slot())) {
    return {};
  }
  for (const Voters::Voter& voter : partition.voters.all()) {
    if (voter.node == shared_.identity.id()) break;
    if (!shared_.view.is_usable(voter.node) ||
        health_.is_poor_proposer(now, voter.node, partition.head.slot())) {
      return rivalry.witness;
    }
  }
  return {};
}

bool Delegation::lags(const KeyRef& head) const {
  const auto own = shared_.partitions.load_stamps(head);
  return own && !shared_.partitions.is_whole(head, own->base);
}

}  // namespace dynakv::strong
