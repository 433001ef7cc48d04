// The FrontendWorkload of the simulator's program: Redis and HTTP clients on the real front ends.
#pragma once

#include "dynakv/sim/plan/plan.h"

namespace dynakv {

/// Lets the plan's front-end connections be made. In a quarter of the plans, some nodes have no
/// interpreter, as during an upgrade.
void add_frontends(Plan& plan);

}  // namespace dynakv
