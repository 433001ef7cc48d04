// Which proposals a full owner stores.
//
// The effects of a proposal must be decided before anything else happens in its partition. One that
// no majority stores therefore blocks reads and deletes too. So while a quorum needs full owners,
// the proposer first asks them for their spare space, and refuses the writes that exceed it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/protocol/strong/acceptor.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {

/// As in a StrongAsk.
struct ProposedHead {
  const KeyRef& head;
  std::size_t bytes = 0;
  bool only_removes = false;
  bool is_optional = false;
};
bool has_space_for_vote(const Shared& shared, const ProposedHead& proposed);

/// This node's disk is not full, and nor are those of enough reachable owners.
bool has_space_for_quorum(const Shared& shared, const Voters& voters);

/// The spare space as the `stamp` of a confirmation. Zero means no limit.
Stamp encode_spare_bytes(const Store& store);
inline std::uint64_t decode_spare_bytes(Stamp stamp) { return stamp == 0 ? UINT64_MAX : stamp - 1; }

}  // namespace dynakv::strong
