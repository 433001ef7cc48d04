// The part of a plan that concerns strong buckets.
#pragma once

#include "dynakv/sim/plan/plan.h"

namespace dynakv {

/// For short runs of small clusters that do little else than use strong buckets.
PlanLimits strong_plan_limits();

void draw_strong_buckets(Plan& plan, const PlanLimits& limits, Random random);

}  // namespace dynakv
