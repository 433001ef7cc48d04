// Bugs to plant in the pure values (base/canary.h).
#pragma once

#include "dynakv/base/canary.h"

namespace dynakv {

// clang-format off
/// X(name, what it breaks)
#define DYNAKV_DOMAIN_CANARY_TABLE(X)                                                             \
  X(reply_shows_object_context, "DESIGN 4: a put's reply carries the object's context")           \
  X(short_reply_covers_unread,  "I3: a shortened reply context covers the unread siblings")       \
  X(reply_dot_in_vector,        "DESIGN 4: the reply's own dot enters the vector")                \
  X(superseded_dots_dropped,    "DESIGN 4 as first written: superseded isolated dots are dropped")\
  X(stamp_is_of_wall_only,      "B51: a write's stamp does not grow with that of its key")        \
  X(clock_without_dots,         "B9: what a put has seen is dropped only where it has seen all")  \
  X(expiry_forgets_context,     "B20: an expired value takes its dot with it")                    \
  X(put_drops_unseen,           "I3: a put drops siblings that it has not seen")                  \
  X(join_keeps_covered,         "I2: a join keeps what the other side has seen superseded")       \
  X(join_keeps_void,            "I45: a join keeps an attempt that a retry has voided")           \
  X(delete_forgets_context,     "I2: a delete does not join its context")                         \
  X(reset_leaves_no_marks,      "I30: a reset leaves no marks")                                   \
  X(reset_erases_older_marks,   "I30: a reset erases the marks of other runs")                    \
  X(increment_folds_mark,       "I30: an increment folds a mark into a new run")                  \
  X(any_node_drops_marks,       "I30: any node drops a mark without a subtotal")                  \
  X(present_member_gets_no_dot, "I31: adding a present member makes no new dot")                  \
  X(delete_spares_continued_run, "I30: a delete by context keeps all of a run that continued")    \
  X(deadline_takes_later_writes, "I32: a deadline removes what was written after it passed")      \
  X(stale_write_erases_expired, "I32: any write erases the entries that it finds expired")        \
  X(new_deadline_revives_expired, "I32: a new deadline extends one that had passed")              \
  X(stub_wins_join,             "I32: the stub of an expired entry replaces the extended entry")  \
  X(any_entry_becomes_stub,     "I32: a stub replaces data that an extension does not carry")     \
  X(rival_is_overlooked,        "I48: an owner reports no rival of a conditional write")          \
  X(disputed_deadline_is_used,  "I41: a write goes to a key that has expired by some clock")      \
  X(condition_misses_delete,    "I33: if_context passes although what was read is deleted")       \
  X(quorum_counts_twice,        "B33: a node that answers twice counts twice")                    \
  X(quorum_one_too_few,         "I9: one acknowledgement less than W is enough")                  \
  X(removed_member_returns,     "B37: a removed id comes back with an old state")                 \
  X(late_incarnation_wins,      "B38: a late state of an old incarnation wins")
// clang-format on

DYNAKV_DEFINE_CANARIES(DomainCanary, kDomainCanaries, DYNAKV_DOMAIN_CANARY_TABLE)

}  // namespace dynakv
