// Another N for a bucket that has keys already: more owners get its keys, or some give them away.
//
// That takes the same three layouts as slots that move (slot_moves.h). Here the bucket goes from
// N=3 to N=5, so the two groups of owners are the first three and the first five of each slot:
//
//   moving     written to in both groups, read from the three   the other two copy
//   switched   written to in both groups, read from the five
//   settled    the five own the bucket
//
// No slot changes its owners meanwhile, and no other bucket notices. Each group has the R and W
// that go with its N, so these may change in the same step.
#pragma once

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"

namespace dynakv {

/// The bucket begins to get these properties, with another N than now. `ring`: the parent's, as for
/// assignment_of(). Errors: invalid_argument, when slots move already, the conflict policy differs,
/// or reads could miss writes that were acknowledged before.
Result<Layout> with_copies(const Layout& parent, const Bytes& bucket,
                           const BucketProperties& properties, const Ring* ring = nullptr);

/// Whether `next`, in which a bucket is about to get another N, is one of the above. Its further
/// owners may be any members. Errors: invalid_argument.
Status check_copies(const Layout& parent, const Layout& next, const Ring* ring = nullptr);

/// The first `copies` owners of each slot.
Assignment first_owners(const Assignment& assignment, std::size_t copies);

}  // namespace dynakv
