#include "dynakv/protocol/strong/acceptor/vote_space.h"

#include <algorithm>

#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/storage/space_rule.h"

namespace dynakv::strong {
namespace {

/// What the head of a collection holds is written once more, as records or in the next head.
constexpr std::uint64_t kWritesOfCollectionHead = 2;

bool is_always_stored(const StrongOptions& options, const ProposedHead& proposed) {
  return proposed.bytes <=
         std::max(options.small_head_bytes, proposed.only_removes ? options.removal_bytes_max : 0);
}

}  // namespace

bool has_space_for_vote(const Shared& shared, const ProposedHead& proposed) {
  const Store& store = shared.partitions.store();
  if (proposed.is_optional && is_full(store)) {
    sometimes(Sometimes::disk_full_refused);
    return false;
  }
  if (is_always_stored(shared.options, proposed)) return true;
  const SpareSpace spare = store.spare_space();
  // A single key has no effects, so its proposals block no delete.
  if (!is_item_keyspace(proposed.head.bucket)) return proposed.bytes <= spare.bytes;
  const std::uint64_t bytes = kWritesOfCollectionHead * proposed.bytes;
  if (bytes <= spare.bytes) return true;
  sometimes(StrongSometimes::vote_took_last_resort, bytes <= spare.last_resort_bytes);
  return bytes <= spare.last_resort_bytes;
}

bool has_space_for_quorum(const Shared& shared, const Voters& voters) {
  if (is_full(shared.partitions.store())) return false;
  return !shared.view.has_full() ||
         voters.can_reach_quorum(shared.view.without_full(), shared.identity.id());
}

bool needs_probe(const Shared& shared, const Voters& voters, const ProposedHead& proposed) {
  if (!is_item_keyspace(proposed.head.bucket) || is_always_stored(shared.options, proposed)) {
    return false;
  }
  return proposed.bytes > shared.options.removal_bytes_max || !has_space_for_quorum(shared, voters);
}

Stamp answer_probe(const Shared& shared) {
  const SpareSpace spare = shared.partitions.store().spare_space();
  // Consumers of a queue may use the last resort, a little at a time.
  const std::uint64_t little = std::min<std::uint64_t>(
      spare.last_resort_bytes / kWritesOfCollectionHead, shared.options.removal_bytes_max);
  return 1 + std::max(spare.bytes / kWritesOfCollectionHead, little);
}

}  // namespace dynakv::strong
