// Which proposals an owner has the disk space for.
//
// The effects of a proposal must be decided before anything else happens in its partition. One that
// no majority stores therefore blocks reads and deletes too. So the proposer *probes* before a
// doubtful one: it asks the owners what they would store, and refuses the writes if that is less.
//
// A full owner stores heads of up to 4 KiB and removals of up to 1 MiB. A pop is no removal,
// because its receipt holds the popped elements. If disks fill after the probe and the head does
// not fit, the partition waits for space.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/protocol/strong/acceptor/acceptor.h"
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

bool needs_probe(const Shared& shared, const Voters& voters, const ProposedHead& proposed);
/// The `stamp` of a confirmation: one more than the largest head that this owner would store.
Stamp answer_probe(const Shared& shared);
inline bool passes_probe(Stamp answer, std::size_t bytes) { return bytes < answer; }

}  // namespace dynakv::strong
