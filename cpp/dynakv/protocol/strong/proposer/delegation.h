// Decides whether a proposer should pass its requests to another owner, and to which.
//
// After three lost ballots, a proposer relays its requests for 5 s, since rivals could otherwise
// use up the layout's ballots within hours.
#pragma once

#include <map>

#include "dynakv/protocol/membership/node_health.h"
#include "dynakv/protocol/routing/forward_target.h"
#include "dynakv/protocol/strong/catch_up/partition_copier.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {

class Delegation {
 public:
  struct Partition {
    const PartitionName& name;
    const KeyRef& head;
    const Voters& voters;
  };

  Delegation(const Shared& shared, const PartitionCopier& copier, const NodeHealth& health)
      : shared_(shared), copier_(copier), health_(health) {}

  /// The node is nil if this one should propose.
  ForwardTarget choose(Instant now, const Partition& partition, bool has_lost_ballot) const;
  /// The first usable owner but this node, if possible one with disk space. Nil if there is none,
  /// or this one is fit and precedes it.
  NodeId other_proposer(Instant now, const Partition& partition, bool is_fit) const;
  /// Another owner has refused this node's ballot.
  void note_refusal(Instant now, Slot slot, Stamp ballot, const NodeId& owner);
  /// This node could not store its own vote, so it leaves the slot to another owner for a while.
  void note_lack_of_space(Instant now, Slot slot);

 private:
  /// Ballots that were lost in quick succession.
  struct Rivalry {
    int lost_count = 0;
    Stamp last_ballot = 0;
    Instant until;
    /// It has voted for the rival, so it reaches it.
    NodeId witness;
  };

  /// The node through which a rival that precedes this one can be reached; nil if there is none.
  NodeId relay(Instant now, const Partition& partition) const;
  /// This node's replica lacks effects, which it must copy before it can propose.
  bool lags(const KeyRef& head) const;

  const Shared& shared_;
  const PartitionCopier& copier_;
  const NodeHealth& health_;
  std::map<Slot, Rivalry> rivalries_;
  std::map<Slot, Instant> lacks_space_until_;
};

}  // namespace dynakv::strong
