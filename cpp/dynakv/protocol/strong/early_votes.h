// The votes that a new owner has granted during a move without having the head's base. They need to
// be true only when reads switch to it, so the slot stays incomplete until it has those bases.
//
// Memory suffices: after a restart, a loss or a new layout, SlotCopier ends the ballots of all
// earlier votes before it copies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "dynakv/protocol/strong/partition_store.h"

namespace dynakv::strong {

class EarlyVotes {
 public:
  struct Dependencies {
    const Identity& identity;
    const ClusterView& view;
    const VoterState& voter;
    PartitionStore& partitions;
  };
  explicit EarlyVotes(const Dependencies& dependencies) : uses_(dependencies) {}

  /// Whether this node may vote although it lacks the base. If so, it remembers that.
  bool grant(const KeyRef& head, Stamp base);
  /// Whether it has the bases of all such votes by now. If not, it catches up. `bucket` is a
  /// listed name.
  bool are_backed(BytesView bucket, Slot slot);

 private:
  void follow_losses();

  Dependencies uses_;
  std::map<std::pair<Slot, PartitionName>, Stamp> bases_;
  std::uint64_t revision_ = 0;
};

}  // namespace dynakv::strong
