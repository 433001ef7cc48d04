// The FrontendWorkload of the simulator's program: Redis and HTTP clients on the real front ends.
#pragma once

#include <memory>

#include "dynakv/sim/plan/plan.h"
#include "dynakv/sim/workloads/frontend_workload.h"

namespace dynakv {

/// For Plan::frontends.
std::unique_ptr<FrontendWorkload> new_frontend_workload(const Plan& plan, Simulation& simulation,
                                                        Oracle& oracle);

}  // namespace dynakv
