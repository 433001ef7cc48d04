// Bugs to plant in the machines (base/canary.h).
#pragma once

#include "dynakv/base/canary.h"

namespace dynakv {

// clang-format off
/// X(name, what it breaks)
#define DYNAKV_CANARY_TABLE(X)                                                                    \
  X(overwrite_not_join,         "I6: a replica stores what it is sent without joining")           \
  X(replica_misses_delete,      "I9: a replica takes a copy with an equal context for its own")   \
  X(read_misses_delete,         "I10: a read takes copies with equal contexts for equal")         \
  X(replica_counts_too,         "B13: each replica makes an event of what it is sent")            \
  X(repeats_executed,           "B10: a request that arrives twice is coordinated twice")         \
  X(increment_is_retried,       "I30: an increment in doubt is sent again")                       \
  X(retry_is_new_event,         "B11: a write that is tried again is another event")              \
  X(write_brings_no_marker,     "I45: a write that has seen a retry leaves its first attempt")    \
  X(retry_leaves_no_marker,     "I45: a retry leaves its earlier attempts on other nodes")        \
  X(replaced_attempt_runs_again, "I45: a retry writes again what another client has replaced")    \
  X(adopted_add_counts_nothing, "I45: a retried add does not count the names that it added")      \
  X(delete_has_one_round,       "I44: a delete spares a value that was written during its read")  \
  X(condition_checked_once,     "I44: a condition ignores what was written during its read")      \
  X(retry_claims_what_it_read,  "B50: a retry answers with what it read, not what it applied")     \
  X(buckets_share_records,      "DESIGN 8: equal keys of two buckets are one record")             \
  X(condition_not_asked,        "DESIGN 6: if_absent and if_context write whatever was read")     \
  X(wrong_clock_is_trusted,     "I41: a node expires values by its own clock, however wrong")     \
  X(disputed_clock_is_trusted,  "I41: without an agreed time, a node uses its own clock")         \
  X(lock_outlasts_dispute,      "I41: a lock lasts until its deadline by the latest clock")       \
  X(order_leaves_slow_owner,    "I44: a write that needs the first owner leaves a slow one")      \
  X(delegation_ignores_writes,  "I44: a slow disk delegates a key beside its pending writes")     \
  X(ended_lifetime_is_shown,    "DESIGN 4: a read shows values whose lifetime has ended")         \
  X(foreign_context_accepted,   "DESIGN 4: a context of another key of the slot is taken")        \
  X(actor_outlives_rollback,    "B6: peers' word about a lost past is ignored")                   \
  X(actor_outlives_power_loss,  "B7: unsynced events and a new boot, yet the same actors")        \
  X(actor_named_by_node,        "B2, B5: an actor follows from its node and is minted again")     \
  X(past_not_checked,           "B3: a context that knows more of a node than itself is ignored") \
  X(counter_of_key,             "DESIGN 4: the counter is the key's, not the slot's")             \
  X(incarnation_from_clock,     "B39: incarnations are taken from the calendar")                  \
  X(counter_not_stored,         "B7: the counter is not in the batch of its data")                \
  X(read_error_is_absent,       "B1, B43: a damaged copy reads as never written")                 \
  X(effects_before_durable,     "B24: acknowledged before the batch is synced")                   \
  X(own_copy_counts_unsynced,   "I9: a coordinator replies before its own sync")                  \
  X(actor_outlives_early_write, "I4: actors survive the loss of a write that was sent early")     \
  X(early_write_names_its_step, "I15: a power loss after an early write looks like a rollback")   \
  X(effects_before_room,        "B24: acknowledged although the step waits for room on the disk") \
  X(error_counts_as_answer,     "B34: an owner's error counts as not found")                      \
  X(failure_called_definite,    "B35: a failed write says not applied although it was stored")    \
  X(session_goes_back,          "I12: a read behind its flow is not noticed")                     \
  X(fallback_not_found_counts,  "B34: fallbacks without the key meet R by themselves")            \
  X(absence_is_not_confirmed,   "I9: a sloppy absence is reported without its confirmation")      \
  X(blocking_repair_skipped,    "I11: a blocking read repair does not wait for its owners")       \
  X(hint_actor_outlives_loss,   "DESIGN 4: a hint record's actor goes on after a lost past")      \
  X(hint_actor_outlives_record, "DESIGN 4: a new hint record takes the actor of an old one up")   \
  X(hint_erased_though_changed, "DESIGN 7: a hint is forgotten although it changed on its way")   \
  X(stop_forgets_writes,        "B45: a stopped node forgets what owners still lack")             \
  X(hint_erased_when_sent,      "B26: a hint is forgotten before its owner holds it")             \
  X(hints_forgotten_at_restart, "B23: a restarted node does not take up the hints that it holds") \
  X(hint_age_restarts,          "B25: each new write starts the age of a hint again")             \
  X(refused_hint_stops_all,     "B47: nothing is sent to an owner that refused one hint")         \
  X(full_hints_dropped,         "DESIGN 7: counted hints are dropped to make room")               \
  X(trees_miss_changes,         "B41: Merkle trees do not follow what is written")                \
  X(journal_not_replayed,       "I18: saved trees and counts lack the latest changes")            \
  X(version_outlives_object,    "DESIGN 4: a put goes by the version of an older object")         \
  X(reaped_keys_not_fenced,     "B18: an object read before its key was reaped is taken in")      \
  X(reaped_effects_not_fenced,  "I2: a head from before a reap round brings back an item")        \
  X(reaped_under_hints,         "B16: a tombstone is reaped although a hint waits for an owner")  \
  X(reaped_under_requests,      "B18: a tombstone is reaped under a request in flight")           \
  X(reaped_though_changed,      "DESIGN 7: a tombstone is reaped that is not the one agreed on")  \
  X(reaped_without_seal,        "DESIGN 7: a round goes on without who was wiped meanwhile")      \
  X(old_backup_is_used,         "B15: a backup from before a round brings back what was reaped")  \
  X(reaped_keys_do_not_move,    "I12: a new owner does not learn which tombstones were reaped")   \
  X(late_write_is_applied,      "I28: a write acts on the state that it finds after its end")     \
  X(write_moves_before_deadline, "I28: a write moves while its first attempt can be applied")     \
  X(session_forgets_removals,   "I12: a session accepts a value that it knows to be removed")     \
  X(other_kind_is_refused,      "I7: an object of its bucket's former kind is an error")          \
  X(range_passes_short_page,    "I10: a range read goes past the end of an owner's short page")   \
  X(range_omits_tombstones,     "I10: an owner omits tombstones from its page of a collection")   \
  X(replicas_ignore_reserve,    "I22: a full replica stores the values that it is sent")          \
  X(full_disk_refuses_deletes,  "I22: a full replica refuses tombstones")                         \
  X(deadline_ignored,           "liveness: a coordinator's deadline never fires")                 \
  X(strangers_are_believed,     "I26: a node that is no member says what became of the members")  \
  X(claims_of_anybody_count,    "I26: whoever dials a node may tell it that its identity is gone") \
  X(half_is_majority,           "DESIGN 5: half of the members choose a layout")                  \
  X(promises_broken,            "DESIGN 5: a member agrees to a ballot before one it promised")   \
  X(agreements_ignored,         "DESIGN 5: a proposer does not take over what may be chosen")     \
  X(forgotten_votes_count,      "DESIGN 5: a wiped member votes as if it remembered its votes")   \
  X(coming_owners_are_skipped,  "DESIGN 5: while slots move, writes miss the coming owners")      \
  X(gained_slot_is_complete,    "DESIGN 5: a new owner counts before it has copied")              \
  X(owners_never_catch_up,      "I10: a smaller N or a larger W leaves old writes where they are") \
  X(quorums_lowered_at_once,    "I10: R or W is lowered before the members are ready")            \
  X(moved_copies_are_dropped,   "DESIGN 5: a former owner erases what it has not handed over")    \
  X(amnesic_copy_counts,        "B36: a wiped or rolled back copy counts in R before its repair") \
  X(hints_outlive_clear,        "I29: hints of a cleared bucket are still delivered")             \
  X(clear_erases_new_writes,    "I29: the erasure of a cleared bucket takes later writes")        \
  X(cache_outlives_clear,       "I29: cached objects of a cleared bucket stay")                   \
  X(change_is_not_noticed,      "I39: an owner stores a watched record without a notice")         \
  X(confirmation_needs_no_read, "I39: a watcher misses what changed before it was registered")    \
  X(modest_sender_is_refused,   "I46: an overloaded node refuses all senders alike")              \
  X(waiting_counts_as_load,     "I46: requests that wait for peers lower the concurrency limit")  \
  X(needed_hint_is_refused,     "I47: a hint that the quorum needs is refused for its age")       \
  X(one_reap_round_at_a_time,   "I47: the distance between members bounds the rate of reaping")   \
  X(slow_disk_leads_rounds,     "I47: an owner with a slow disk bounds the rate of reaping")      \
  X(expired_entries_stay,       "I49: a crdt bucket keeps expired values while a member is down") \
  X(expired_hints_stay,         "I49: hints keep their expired values")                           \
  X(unequal_copies_stay,        "I49: expired copies that differ are never reaped")               \
  X(link_is_not_probed,         "I42: a write with a long queue before it cannot move")           \
  X(fallback_counts_as_owner,   "I48: a conditional write succeeds without a majority of owners") \
  X(loser_keeps_value,          "I48: the loser of if_absent leaves its value as a sibling")      \
  X(recovery_from_one_copy,     "B31: a recovery ends after the first copy that was merged")
// clang-format on

DYNAKV_DEFINE_CANARIES(Canary, kCanaries, DYNAKV_CANARY_TABLE)

}  // namespace dynakv
