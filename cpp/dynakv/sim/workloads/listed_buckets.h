// Feeds and indexes need buckets with properties of their own.
#pragma once

#include <algorithm>

#include "dynakv/sim/oracle/oracle.h"

namespace dynakv {

/// Gives the plan's buckets the defaults as their own properties, where that changes nothing.
inline void list_buckets_of(const Plan& plan, SimulationOptions& options) {
  // Steps of quorums change the defaults, which the default bucket must then follow.
  if (!plan.is_strong_only &&
      std::ranges::none_of(plan.layout_changes, &PlannedChange::is_quorum_step)) {
    options.buckets.try_emplace(Bytes(kDefaultBucket), options.defaults);
  }
  if (!plan.clears.empty()) options.buckets.try_emplace(Bytes(kClearedBucket), options.defaults);
}

}  // namespace dynakv
