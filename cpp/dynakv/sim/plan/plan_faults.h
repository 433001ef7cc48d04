// The faults of a plan: which, when, and on which nodes.
#pragma once

#include "dynakv/base/random.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv {

/// Adds faults to a plan whose cluster and operations are drawn. Each sort has a stream of its own
/// (of `random`): the others stay where they are when one is added or taken out.
void draw_all_faults(Plan& plan, const PlanLimits& limits, const Random& random);

/// Splits the nodes into two halves again and again, each time for long enough that both halves
/// coordinate writes. Some rules of data types matter only after two such rounds on one key.
void add_repeated_splits(Plan& plan, Random random);

/// Gives some disks a capacity, and may remove all faults. REQUIRES: the workloads are drawn.
void draw_small_disks(Plan& plan, const PlanLimits& limits, Random random);

}  // namespace dynakv
