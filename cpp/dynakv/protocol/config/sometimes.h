// The rare situations of the protocol (base/sometimes.h). A new one is one line here and one where
// it happens.
#pragma once

#include "dynakv/base/sometimes.h"

namespace dynakv {

// clang-format off
/// X(name, what happened)
#define DYNAKV_SOMETIMES_TABLE(X)                                                                 \
  /* coordinators */                                                                              \
  X(blind_put_made_sibling,       "a put without context went beside a value")                    \
  X(third_sibling,                "a put became the third sibling, or a later one")               \
  X(siblings_merged,              "a put with context replaced two siblings or more")             \
  X(partial_supersede,            "a put replaced one sibling and left another")                  \
  X(too_many_siblings,            "a put was refused for its key's siblings")                     \
  X(write_deduplicated,           "a retried write found its own event by its write id")          \
  X(delete_of_unwritten_key,      "a delete came to an owner that held nothing of the key")       \
  X(context_with_gap,             "a reply's context had dots beside its vector")                 \
  X(condition_failed,             "a precondition did not hold")                                  \
  X(condition_met_rival,          "a conditional write was stored beside a rival, and lost")      \
  X(expired_value_dropped,        "an owner dropped an expired value without a reap round")       \
  X(disk_full_refused,            "a put was refused because the disk was full")                  \
  X(write_refused_early,          "a write was refused because W owners were not up")             \
  X(read_refused_early,           "a read was refused because R owners were not up")              \
  X(write_met_despite_failures,   "a write met W although an owner failed it")                    \
  X(read_met_despite_failures,    "a read met R although an owner failed it")                     \
  X(write_failed_short_of_quorum, "a write that was stored fell short of W for failed owners")    \
  X(write_timed_out,              "a coordinator's deadline passed before W was met")             \
  X(read_timed_out,               "a coordinator's deadline passed before R was met")             \
  X(late_acknowledgement,         "a replica acknowledged a write that had ended")                \
  X(digest_differed,              "a read fetched the object behind a digest that differed")      \
  X(conditional_digest_differed,  "so did a write with a precondition")                           \
  X(read_joined_copies,           "a read's answer was the join of copies that differed")         \
  /* fallbacks, hints, repair */                                                                  \
  X(write_was_relayed,            "a write went to another datacenter once, for several owners")  \
  X(write_was_deferred,           "a write for a congested link was left to hints")               \
  X(hint_was_relayed,             "a hint went to another datacenter once, for several owners")   \
  X(recovery_used_several_lanes,  "several pages of one source were under way")                   \
  X(relay_was_passed_by,          "a write was sent again to those who wait behind a relay")      \
  X(write_met_with_fallback,      "a sloppy write met W only with a hint")                        \
  X(read_met_with_fallback,       "a sloppy read met R only with a fallback's hint")              \
  X(read_asked_fallback,          "a read asked a fallback for its hints")                        \
  X(read_needed_nobody_else,      "a read was answered at once from its coordinator's copy")     \
  X(read_asked_spared_owner,      "a read without repair needed more owners than it had asked")   \
  X(fallback_coordinated,         "a fallback coordinated a write: no owner could be reached")    \
  X(owner_was_behind,             "an owner was slow and got no hint: it still acknowledged")     \
  X(coordinator_kept_hint,        "no fallback was left: the coordinator kept the hint")          \
  X(stopped_with_unsettled_write, "a node was stopped while owners lacked what it coordinated")   \
  X(hint_refused,                 "a hint was refused by a bound")                                \
  X(hint_joined,                  "a hint was joined into an earlier one")                        \
  X(hint_changed_on_its_way,      "a hint changed between its delivery and the acknowledgement")  \
  X(hint_survived_restart,        "a node came back with hints that it keeps")                    \
  X(hint_actor_retired,           "a hint record's actor was not used again")                     \
  X(hint_delivered,               "a hint came home")                                             \
  X(scan_began_again,             "a scan's page began again under a new layout")                 \
  X(scan_refused,                 "a scan was refused because R owners could not answer")         \
  X(scan_went_round_damage,       "a scan left out what could not be read, and went on")          \
  X(hint_owner_given_time,        "an owner acknowledged no hint in time, and was given more")    \
  X(hint_refused_by_owner,        "an owner refused a hint, which then waited by itself")         \
  X(hint_passed_refused_ones,     "a hint came home while others that were refused waited")       \
  X(read_repaired,                "a read sent an owner what it lacked")                          \
  X(slow_owner_repaired,          "a read repaired an owner before it had said what it has")      \
  X(hurried_read_settled_later,   "a read waited for late owners beyond its client's deadline")   \
  X(multi_get_answered,           "gets that came together were answered together")               \
  X(multi_get_waited_for_disk,    "some of them waited for the disk, and stayed together")        \
  X(multi_get_left_one_alone,     "one of them was read alone, because something was not as usual")\
  X(read_waited_for_repair,       "a read's reply waited for a repair")                           \
  X(anti_entropy_repaired,        "owners compared trees, and sent each other what differs")      \
  X(anti_entropy_joined,          "both sides of a comparison had what the other one lacked")     \
  X(tombstone_reaped,             "every member let a tombstone go, and its owners forgot it")    \
  X(hidden_entries_reaped,        "owners erased the expired entries of a key that lives on")     \
  X(retry_adopted,                "a retry adopted its previous attempt")                         \
  X(retry_adopted_replaced_value, "a retry adopted an attempt whose value was gone")              \
  X(retry_left_marker,            "a retry wrote anew and voided its earlier attempts")           \
  X(delete_read_again,            "a delete read again because a value had survived")             \
  X(write_was_delegated,          "a first owner with a sick disk passed a write on")             \
  X(write_awaited_all_owners,     "a write waited for every owner, to erase what had expired")    \
  X(context_shortened,            "owners forgot what a long context covered and nobody had")     \
  X(tombstone_was_needed,         "a member still needed a tombstone that another let go")        \
  X(reap_rounds_collided,         "two members wished to reap at the same time")                  \
  X(object_refused_by_fence,      "an object came that was read before its key was reaped")       \
  X(write_passed_fence_again,     "a write was refused for that, and sent again")                 \
  X(read_repair_passed_fence_again, "so was a read's repair")                                     \
  X(backup_older_than_reaping,    "a restored backup held what may have been reaped since")       \
  X(read_began_again,             "a read began again under a new layout")                        \
  X(write_was_sent_again,         "a stored write was sent to its owners again for that")         \
  /* replicas and their memory */                                                                 \
  X(replica_joined_siblings,      "a replica put met a concurrent one on its owner")              \
  X(replica_put_was_old,          "a replica put brought nothing new")                            \
  X(damaged_copy_answered_error,  "a replica answered with an error for a damaged copy")          \
  X(damaged_copy_replaced,        "what came for the key of a damaged copy took its place")       \
  X(put_needed_no_read,           "a coordinator knew the version of what a put replaced")        \
  X(copy_replaced_unread,         "a replica knew the version of what it replaced")               \
  X(delete_needed_no_read,        "a coordinator knew the version of what a delete removed")      \
  X(read_needed_only_version,     "a context or a digest came from the version map")              \
  X(scan_cached_object,           "a scan kept an object for the get that follows")               \
  X(object_evicted,               "the memory of objects dropped one for another")                \
  /* identity and actors */                                                                       \
  X(rollback_found_by_peer,       "a peer's word showed a node that its past was lost")           \
  X(witness_heard_new_life,       "who told a node that its past was lost knew of its new life")  \
  X(past_lost_by_reboot,          "a start found an unclean reboot: new actors")                  \
  X(past_lost_unsynced,           "a start found effects that may not be on disk: new actors")    \
  X(past_lost_by_move,            "a start found its directory moved or copied: new actors")      \
  X(clean_stop_kept_actors,       "a start after a clean stop kept the actors")                   \
  X(identity_check_timed_out,     "not all members answered in time: new actors")                 \
  X(node_rejoined,                "a wiped node took its old name and id over")                   \
  X(amnesic_copy_not_counted,     "a read joined an amnesic copy and did not count it")           \
  X(recovery_waited_for_peer,     "a recovery had pulled all it could reach, and needed more")    \
  X(recovery_completed,           "an amnesic node had recovered what it owns")                   \
  X(actor_retired_by_read_error,  "a damaged copy cost its slot's actor")                         \
  X(journal_place_carried_on,     "a counter was carried on from an overwritten journal place")   \
  /* layouts */                                                                                   \
  X(layout_changed,               "a node went on under a new layout")                            \
  X(layout_proposals_collided,    "two members proposed a layout at the same time")               \
  X(layout_taken_over,            "a proposer took over what a member had agreed to")             \
  X(layout_needs_all_members,     "too few members were sure of their votes: all had to agree")   \
  X(votes_forgotten,              "a node that forgot its votes proposed to be sure again")       \
  X(early_request_waited,         "a request of a later layout waited until its receiver had it") \
  X(reads_switched_owners,        "slots had moved, and reads went over to their new owners")     \
  X(moved_page_was_held,          "a former owner erased a page of objects that the owners held") \
  X(moved_slot_was_held,          "the owners of a moved slot held all that was left of it")      \
  X(moved_copy_was_needed,        "a copy left over from a move held what an owner lacked")       \
  X(hint_lost_its_owner,          "a hint was kept for a node that did not own its key any more") \
  /* routing */                                                                                   \
  X(repeated_request_dropped,     "a request came twice and was dropped")                         \
  X(request_forwarded,            "a request came to a node that owns no copy")                   \
  X(forward_found_no_owner,       "that node could reach no owner")                               \
  X(forward_lost_owner,           "the connection to the owner broke under a forwarded request")  \
  X(forward_timed_out,            "the owner did not answer a forwarded request in time")         \
  X(write_passed_on_early,        "a restarted node passed a write on before its past was proven")\
  X(not_ready_refused,            "a restarted node refused a write before its past was proven")  \
  X(modest_sender_was_spared,     "a modest sender's request passed a limit")                     \
  X(client_outlasted_overload,    "a client tried an overloaded node more often than usual")      \
  X(needed_hint_passed_limit,     "a hint beyond the limits was kept for a quorum")               \
  X(reap_rounds_overlapped,       "a leader began a round while an earlier one was open")         \
  X(partial_slot_counted,         "a slot counted for one bucket while it was copied for another") \
  X(overload_refused,             "a node refused a request for the number in flight")            \
  X(node_was_slow,                "probes found a node far slower than others")                   \
  X(node_had_slow_disk,           "a node reported that its disk was slow")                       \
  X(sick_node_recovered,          "a sick node passed its probes")                                \
  X(read_met_with_one_owner,      "a sloppy read met R with fallbacks that had nothing")          \
  X(write_moved,                  "a write left a stalled coordinator")                           \
  X(moved_write_superseded,       "such a write superseded the dot of its earlier attempt")       \
  /* client sessions */                                                                           \
  X(client_found_nobody,          "an operation had to wait for any connection")                  \
  X(read_was_overtaken,           "a flow saw more while its read was under way")                 \
  X(client_asked_owners,          "a client's get met R without a coordinator")                   \
  X(owners_left_to_coordinator,   "the owners that a client asked differed, or failed")           \
  X(owner_differed_later,         "an owner answered a client late, and was repaired")            \
  X(client_learned_layout,        "a client was told the layout by a node")                       \
  X(client_tried_second_owner,    "an operation was tried at a second node")                      \
  X(slow_read_tried_elsewhere,    "a read that was out for too long was tried at another node")   \
  X(client_retried_refusal,       "an operation that was refused was tried again")                \
  X(connection_lost_under_read,   "a connection broke under a read")                              \
  X(connection_lost_under_write,  "a connection broke under a write")                             \
  X(conditional_not_retried,      "a conditional write was not tried again: it ended in doubt")   \
  X(read_asked_all,               "a read was behind its flow and asked all owners")              \
  X(read_went_stale,              "a read was behind its flow for good and failed")               \
  X(reply_at_deadlines_edge,      "a reply came in the last tenth of its operation's time")       \
  X(reply_after_deadline,         "a reply came after its operation had ended")                   \
  X(client_timed_out,             "an operation ended without a reply")                           \
  X(flow_wrote_concurrently,      "a write's reply met what its flow had seen meanwhile")         \
  /* the simulated world */                                                                       \
  X(write_was_sent_early,         "a write left its coordinator before the sync")                 \
  X(summaries_were_loaded,        "a start loaded saved trees or counts")                         \
  X(summary_change_replayed,      "a start replayed a change of a tree or a count")               \
  X(writes_came_in_batch,         "a replica got several writes in one message")                  \
  X(batched_write_waited,         "a write left its batch to wait for the disk")                  \
  X(step_waited_for_room,         "a step found no room on a disk full to the last byte")         \
  X(waiting_step_written,         "a step that had waited for room was written")
// clang-format on

DYNAKV_DEFINE_SOMETIMES(Sometimes, kSometimes, DYNAKV_SOMETIMES_TABLE);

}  // namespace dynakv
