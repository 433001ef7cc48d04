// Bugs to inject into change feeds (base/canary.h). Each removes one rule of
// docs/internals/feeds.md.
#pragma once

#include "dynakv/base/canary.h"

namespace dynakv {

// clang-format off
/// X(name, what it breaks)
#define DYNAKV_FEED_CANARY_TABLE(X)                                                               \
  X(repairs_have_no_entries,    "I50: an object that a recovery stores has no entry")             \
  X(expiry_has_no_entry,        "I50: an expired value is reaped without an entry")               \
  X(heads_name_no_items,        "I50: the items in a strong collection's head have no entries")   \
  X(marks_are_volatile,         "I50: a restart forgets which complete slots are unlisted")       \
  X(any_recovery_is_silent,     "I50: a listed slot is recovered without entries")                \
  X(coming_owner_lists_early,   "I50: a slot is listed before its new owners are read")           \
  X(majority_vouches,           "I50: a slot is not listed if most owners agree")                 \
  X(unlisted_owner_vouches,     "I50: an owner vouches for a slot that it has not listed")        \
  X(copies_are_not_listed,      "I50: the keys of a slot whose owners differ get no entries")     \
  X(settling_lists_nothing,     "I50: a slot is compared after its former owners have gone")      \
  X(first_batch_has_no_reset,   "I50: a consumer is not told that its copy begins anew")          \
  X(scan_precedes_positions,    "I50: the changes during the scan are skipped")                   \
  X(new_member_begins_at_end,   "I50: a member without a position is read from its end")          \
  X(feed_reads_one_owner,       "I50: a reader's get asks one owner")                             \
  X(feed_reads_do_not_repair,   "I11: a reader's get does not wait for its repair")               \
  X(lost_journal_is_no_loss,    "I50: a member's new journal does not count as a loss")           \
  X(unknown_journal_is_no_loss, "I50: a replaced journal without a position is no loss")          \
  X(departure_is_no_loss,       "I50: a member without a position leaves without a loss")         \
  X(any_idle_member_is_exempt,  "I50: a member that was idle under an older layout is no loss")   \
  X(gap_is_no_loss,             "I50: trimmed entries do not count as a loss")                    \
  X(gap_is_forgiven,            "I50: a gap is forgotten with the other losses")                  \
  X(one_pass_forgives,          "I50: losses are forgotten after one pass")                       \
  X(recovery_is_not_awaited,    "I50: losses are forgotten while a member recovers")              \
  X(cursor_outlives_clear,      "I50: a cursor continues in a feed that has begun anew")
// clang-format on

DYNAKV_DEFINE_CANARIES(FeedCanary, kFeedCanaries, DYNAKV_FEED_CANARY_TABLE)

}  // namespace dynakv
