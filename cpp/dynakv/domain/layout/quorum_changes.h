// What a sequence of changes of N, R and W needs beyond the check of each single step.
//
// A step is checked against the W before it, but older writes may be on fewer owners: those from
// before W was raised, and those whose holders a smaller N drops. Owners therefore *catch up*
// after such a change: they merge a read quorum of each slot, and keep serving reads meanwhile.
#pragma once

#include <optional>

#include "dynakv/domain/layout/layout.h"

namespace dynakv {

/// Whether some bucket's N, R or W differs, or may have in a layout between the two.
bool may_have_other_quorums(const Layout& before, const Layout& after);

/// Whether a node that goes from one layout to the other must catch up.
bool must_catch_up(const Layout& before, const Layout& after);

/// The quorums that a change lowers at once, in buckets whose reads overlap their writes.
struct LoweredQuorums {
  bool lowers_w = false;
  /// The smallest R that results from lowering one.
  std::optional<int> r;
};
LoweredQuorums lowered_quorums(const Layout& parent, const Layout& next);

}  // namespace dynakv
