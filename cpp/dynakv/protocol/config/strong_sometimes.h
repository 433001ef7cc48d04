// The rare situations of strong buckets and their containers (base/sometimes.h).
#pragma once

#include "dynakv/base/sometimes.h"

namespace dynakv {

// clang-format off
/// X(name, what happened)
#define DYNAKV_STRONG_SOMETIMES_TABLE(X)                                                          \
  /* consensus */                                                                                 \
  X(ballot_was_refused,       "a proposer lost its ballot to a rival")                            \
  X(effects_were_adopted,     "a proposer had the effects of an earlier ballot decided")          \
  X(vote_was_deferred,        "an acceptor lacked the base of a head")                            \
  X(proposal_was_fenced,      "a proposal from before a reap round was refused")                  \
  X(own_vote_lacked_space,    "a proposer had no disk space for its own proposal")                \
  X(write_exceeded_spare,     "a write was refused as too large for the owners' spare space")     \
  X(vote_took_last_resort,    "a full owner stored a large head to unblock its partition")        \
  X(request_was_delegated,    "a proposer passed a request to another owner")                     \
  X(retry_found_receipt,      "a retried write was answered from its receipt")                    \
  X(partition_copy_had_pages, "a replica caught up in several pages")                             \
  X(proposal_was_full,        "a proposal left queued operations to the next one")                \
  X(page_was_made_by_name,    "a replica caught up from the names of recent changes")             \
  X(effects_had_slices,       "an owner applied effects in several steps")                        \
  X(program_was_suspended,    "a program ran in several steps")                                   \
  X(joining_owner_voted,      "a new owner voted before it had the partition")                    \
  X(slot_copy_skipped_items,  "the copy of a slot left a partition to catching up")               \
  X(moved_items_were_held,    "a former owner erased items by the owners' applied stamps")        \
  /* records */                                                                                   \
  X(partition_scan_went_on,   "a scan of a partition needed a further read of the store")         \
  X(strong_value_expired,     "an operation deleted a value that had expired")                    \
  X(container_was_spread,     "a container got a record for each element")                        \
  X(container_was_compacted,  "a container with many tombstones was copied")                      \
  X(garbage_took_proposals,   "the elements of a deleted container were erased in parts")         \
  X(sweep_took_proposals,     "flushed keys were erased in parts")
// clang-format on

DYNAKV_DEFINE_SOMETIMES(StrongSometimes, kStrongSometimes, DYNAKV_STRONG_SOMETIMES_TABLE);

}  // namespace dynakv
