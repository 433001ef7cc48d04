// Bugs to inject into indexes (base/canary.h). Each removes one rule of docs/internals/indexes.md.
#pragma once

#include "dynakv/base/canary.h"

namespace dynakv {

// clang-format off
/// X(name, what it breaks)
#define DYNAKV_INDEX_CANARY_TABLE(X)                                                              \
  X(recovery_skips_entries,     "I51: an object that a recovery stores gets no entries")          \
  X(erasure_skips_entries,      "I51: the entries of an erased object stay")                      \
  X(first_sibling_only,         "I51: only one sibling has entries")                              \
  X(pool_replaces_siblings,     "I52: siblings that are oversize together lose their entries")    \
  X(entries_wait_for_build,     "I51: a write in an unbuilt slot changes no entries")             \
  X(build_skips_unreadable,     "I51: a slot counts as built after a read error")                 \
  X(clear_keeps_id,             "I51: an index keeps its entries when its bucket is cleared")     \
  X(unbuilt_slot_counts,        "I52: an owner counts in a slot that it has not built")           \
  X(incomplete_slot_counts,     "I52: an owner counts in a slot that it is recovering")           \
  X(one_owner_is_enough,        "I52: a page is ready when one owner of each slot has answered")  \
  X(members_not_slots,          "I52: a page is ready when any R members have answered")          \
  X(furthest_frontier,          "I52: a page goes beyond what one of the owners has listed")      \
  X(oversize_is_not_listed,     "I52: a query does not list the entries of oversize values")      \
  X(cut_stop_is_excluded,       "I52: a long upper bound hides the terms that it is cut to")      \
  X(entry_is_trusted,           "I52: a key is returned although no value of it matches")         \
  X(one_place_for_all_siblings, "I52: a key is returned only at its first sibling's place")       \
  X(siblings_are_forgotten,     "I52: a key is returned once for each of its siblings")
// clang-format on

DYNAKV_DEFINE_CANARIES(IndexCanary, kIndexCanaries, DYNAKV_INDEX_CANARY_TABLE)

}  // namespace dynakv
