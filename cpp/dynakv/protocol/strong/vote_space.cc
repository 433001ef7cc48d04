#include "dynakv/protocol/strong/vote_space.h"

#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/storage/space_rule.h"

namespace dynakv::strong {

bool has_space_for_vote(const Shared& shared, const ProposedHead& proposed) {
  if (proposed.only_removes && proposed.bytes <= shared.options.removal_bytes_max) return true;
  const Store& store = shared.partitions.store();
  const bool is_adding = proposed.is_optional && !proposed.only_removes;
  if (check_space(store, is_adding, proposed.bytes, shared.options.small_head_bytes)) return true;
  // The disks filled up after the proposer had judged them. A single key has no effects.
  const bool blocks = !proposed.is_optional && is_item_keyspace(proposed.head.bucket);
  const bool fits = blocks && proposed.bytes <= store.spare_space().last_resort_bytes;
  sometimes(StrongSometimes::vote_took_last_resort, fits);
  return fits;
}

bool has_space_for_quorum(const Shared& shared, const Voters& voters) {
  if (is_full(shared.partitions.store())) return false;
  return !shared.view.has_full() ||
         voters.can_reach_quorum(shared.view.without_full(), shared.identity.id());
}

Stamp encode_spare_bytes(const Store& store) {
  if (!is_full(store)) return 0;
  const std::uint64_t bytes = store.spare_space().bytes;
  return bytes == UINT64_MAX ? 0 : bytes + 1;
}

}  // namespace dynakv::strong
