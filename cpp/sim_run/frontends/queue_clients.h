// Redis clients of a strong database, on the real front ends. Their history must be linearizable
// under QueueModel whatever the faults (I38). PubSubClients run beside them.
#pragma once

#include <memory>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/plan/plan.h"
#include "dynakv/sim/workloads/frontend_workload.h"

namespace dynakv::frontend_sim {

std::unique_ptr<FrontendWorkload> make_queue_clients(const Plan& plan, Simulation& simulation,
                                                     Oracle& oracle);

}  // namespace dynakv::frontend_sim
