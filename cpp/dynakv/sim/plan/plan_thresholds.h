// Makes the pages, batches and packing thresholds of a plan small, so that its few small values
// cross them as real data does.
#pragma once

#include "dynakv/sim/plan/plan.h"

namespace dynakv {

void draw_thresholds(Plan& plan, const PlanLimits& limits, Random random);

}  // namespace dynakv
