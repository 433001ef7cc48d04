// Bugs to inject into strong buckets (base/canary.h). Each removes one rule of
// docs/internals/strong-buckets.md.
#pragma once

#include <cstddef>

#include "dynakv/base/canary.h"

namespace dynakv::strong {

// clang-format off
/// X(name, what it breaks)
#define DYNAKV_STRONG_CANARY_TABLE(X)                                                             \
  X(lower_ballot_is_granted,    "I36: an acceptor ignores its promise")                           \
  X(promise_is_not_stored,      "I36: an acceptor forgets its promises when it restarts")         \
  X(open_ignores_heads,         "I36: a proposer does not adopt the highest head")                \
  X(lagging_proposer_executes,  "I36: a proposer executes although it lacks effects")             \
  X(read_is_not_confirmed,      "I36: a read is answered without a quorum")                       \
  X(first_read_is_no_barrier,   "I36: the first read under a ballot leaves the head as it is")    \
  X(elements_are_left_behind,   "I2: the elements of a deleted container are never erased")       \
  X(short_page_ends_scan,       "I38: a scan takes a page with few records for the last one")     \
  X(watch_is_ignored,           "I38: a transaction runs although a watched key has changed")     \
  X(receipts_are_ignored,       "I36: a retried write is applied again")                          \
  X(failed_retry_has_no_receipt, "I13: an earlier attempt is applied after a retry has failed")   \
  X(other_layouts_count,        "I36: requests of another layout are granted")                    \
  X(incomplete_owner_counts,    "I36: an owner that has lost data counts in an open")             \
  X(copy_needs_one_source,      "I36: a slot is complete after the first source")                 \
  X(own_vote_is_deferred,       "I36: a proposer proposes a head that it has not stored")         \
  X(lagging_acceptor_votes,     "I36: an acceptor votes although it lacks the head's base")       \
  X(replaced_head_is_dropped,   "I36: a head is replaced, and its decided effects are lost")      \
  X(copy_proves_last_page,      "I36: a copy proves the mark of its last page, not the lowest")   \
  X(lost_votes_need_no_layout,  "I36: a wiped owner votes before a layout names its generation")  \
  X(copy_skips_heads,           "I36: a new owner copies items but no heads")                     \
  X(copy_skips_marks,           "I36: a new owner does not learn which effects it has")           \
  X(shrinking_copies_nothing,   "I36: the remaining owners do not copy when N shrinks")           \
  X(move_needs_one_majority,    "I36: during a move, the other group of owners is not waited for") \
  X(reaping_ignores_lag,        "I2: an item's tombstone is reaped while an owner lags")          \
  X(old_accepts_are_not_fenced, "I2: a proposal from before a reap round is accepted")            \
  X(votes_are_not_synced,       "I36: with `os` durability, a vote leaves before its sync")       \
  X(recent_changes_hide_gap,    "I36: recent changes go on after effects that were missed")       \
  X(recent_changes_have_no_floor, "I36: a copy uses recent changes that begin too late")          \
  X(recent_changes_have_no_end, "I36: a copy uses recent changes that end too early")             \
  X(first_slice_counts_as_all,  "I36: the applied stamp moves with the first slice")              \
  X(next_head_drops_slices,     "I36: a head replaces effects that are applied in part")          \
  X(joining_owner_owes_nothing, "I36: a slot is complete without the bases of its votes")         \
  X(complete_owner_votes_early, "I36: a new owner with a complete slot votes despite a gap")      \
  X(recent_changes_skip_repairs, "I36: recent changes omit a record that repair stored first")    \
  X(mark_is_end_of_changes,     "I36: a page proves the end of recent changes despite a gap")     \
  X(old_pages_are_not_fenced,   "I2: a page from before a reap round is merged")                  \
  X(tidying_skips_tombstones,   "I36: a partition with tombstones loses its base")                \
  X(slices_outlive_loss,        "I36: slices go on after a record was lost")                      \
  X(copy_ends_no_ballots,       "I36: a forgotten vote still counts after the copy of its slot")  \
  X(skipped_items_are_not_owed, "I36: a slot is complete without its large partitions")           \
  X(draft_outlives_ballot,      "I36: a suspended program goes on after a record was lost")       \
  X(copy_outlives_any_layout,   "I36: a copy goes on although its first pages were erased")       \
  X(applying_hides_vote,        "I36: a step that applies effects and votes is not synced")       \
  X(unsynced_step_is_counted,   "I36: a step that is not synced takes a number")                  \
  X(stop_announces_nothing,     "liveness: a stopping proposer keeps its last decision to itself") \
  X(late_owner_is_awaited,      "liveness: a read asks no further owner")                         \
  X(expiry_is_not_decided,      "I37: a lock or key expires without a proposal")
// clang-format on

DYNAKV_DEFINE_CANARIES(StrongCanary, kStrongCanaries, DYNAKV_STRONG_CANARY_TABLE)

/// Random seeds reveal the first bugs of the table (`--inject all`); the others have directed
/// tests.
inline constexpr auto kSeededCanaryCount =
    static_cast<std::size_t>(StrongCanary::lagging_acceptor_votes);

}  // namespace dynakv::strong
