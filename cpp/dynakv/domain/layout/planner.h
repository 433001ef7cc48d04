// Planner: computes the next assignment from the parent's and the members that are wanted.
//
// A pure function, so that anybody can ask what a change would move before it is made. Members that
// join, leave, take another's place, or get another capacity or zone are all the same to it: it
// compares who owned what with who is wanted. Its wishes, the first before the second:
//   1. no slot has a member twice, its copies cover as many zones as they can, and no zone has more
//      of them than its share rounded up;
//   2. no member is more than a slot above or below its fair share (shares.h);
//   3. no more copies move than the least possible.
// The first two never conflict: shares that respect zones can be given out exactly, because a flow
// with whole bounds that has a fractional solution has a whole one.
//
// Buckets with fewer copies use the first owners of each slot. So one of the owners is put last,
// then one of the others before it, and so on, each time by the same wishes as nearly as the owners
// allow.
//
// Invariants: 1. a pure function of its arguments; 2. integers only.
//
// Source: departs from Dynamo §4.2: nobody finds owners by hashing, they are data. How few moves
// are found is in slot_exchange.h.
#pragma once

#include <cstddef>
#include <vector>

#include "dynakv/domain/layout/assignment.h"
#include "dynakv/domain/layout/claims.h"

namespace dynakv {

/// Owners of all slots for the members of `places`, `copies` for each slot or all members when
/// there are fewer. A parent without members stands for a new cluster.
/// REQUIRES: places as from places_of (placement.h), at least one of them; copies > 0.
Assignment plan_assignment(const Assignment& parent, const std::vector<Place>& places,
                           std::size_t copies);

}  // namespace dynakv
