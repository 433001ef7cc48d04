// The effects that this node must have before an incomplete slot becomes complete: the bases of the
// votes that it has granted as a new owner, and those of the large partitions that SlotCopier has
// skipped. PartitionCopier fetches them.
//
// Memory suffices: after a restart, a loss or a new layout, SlotCopier ends the ballots of all
// earlier votes before it copies.
//
// Reads switch only when all new owners are complete, so their votes need to be true only by then.
// An owner that is only in the coming group therefore votes without being whole, while the slot is
// incomplete there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "dynakv/protocol/strong/replica/partition_store.h"

namespace dynakv::strong {

class OwedEffects {
 public:
  struct Dependencies {
    const Identity& identity;
    const ClusterView& view;
    const VoterState& voter;
    PartitionStore& partitions;
  };
  explicit OwedEffects(const Dependencies& dependencies) : uses_(dependencies) {}

  /// Whether this node may vote although it lacks the base. If so, it remembers that.
  bool grant_vote(const KeyRef& head, Stamp base);
  /// False if too many are owed.
  bool add(const KeyRef& head, Stamp effects);
  /// If not, the node catches up. `bucket` is a listed name.
  bool are_held(BytesView bucket, Slot slot);

 private:
  void follow_losses();

  Dependencies uses_;
  std::map<std::pair<Slot, PartitionName>, Stamp> bases_;
  std::uint64_t revision_ = 0;
};

}  // namespace dynakv::strong
