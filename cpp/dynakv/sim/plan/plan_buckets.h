// The buckets of a plan besides the default one. Only sim/plan/plan.cc needs it.
#pragma once

#include "dynakv/base/random.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv {

/// Adds buckets with properties of their own to some plans. The keys of the plan's operations are
/// dealt out anew, and no operation asks for more nodes than its bucket has.
void draw_buckets(Plan& plan, const PlanLimits& limits, Random random);

}  // namespace dynakv
