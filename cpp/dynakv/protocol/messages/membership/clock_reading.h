// A point in time by the clocks of one node.
#pragma once

#include <cstdint>

#include "dynakv/base/time.h"

namespace dynakv {

/// Both clocks are stated because neither is sufficient: the steady clock stops while a machine is
/// suspended, and the wall clock can be set back.
///
/// As a message, it answers a write whose deadline has passed: the write was not applied, and its
/// sender may send it again with a deadline derived from this reading (PeerClocks). As an
/// answer to a poll of clocks, its `wall` is the cluster's time (ClockKeeper).
struct ClockReading {
  /// Since the origin of the node's steady clock.
  Duration steady;
  WallTime wall;

  static ClockReading of(Now now) { return {now.steady - Instant{}, now.own_wall()}; }
};

}  // namespace dynakv
