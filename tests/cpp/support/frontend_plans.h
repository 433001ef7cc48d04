// Short plans for Redis and HTTP clients, and for watchers.
#pragma once

#include "dynakv/sim/plan/plan_strong.h"
#include "sim_run/frontends/frontend_clients.h"
#include "tests/cpp/support/recorded_plans.h"

namespace dynakv::test {

inline Plan plan_with_only_frontends(std::uint64_t seed) {
  PlanLimits limits;
  limits.operation_count = 0;
  limits.length = seconds(20);
  limits.fault_count_mean = 5;
  limits.hostile_client_percent = limits.many_keys_percent = 0;
  limits.no_anti_entropy_percent = 100;
  ask_plainly(limits);
  Plan plan = draw_plan(seed, limits);
  plan.client_count = plan.key_count = 1;
  std::erase_if(plan.faults, [&plan](const PlannedFault& fault) {
    return loses_data(fault.kind) || fault.b > plan.simulation.node_count;
  });
  plan.frontend_connection_count = 80;
  add_frontends(plan);
  return plan;
}

/// Job queues, publishers and subscribers, and watchers of strong keys.
inline Plan plan_with_strong_database(std::uint64_t seed) {
  PlanLimits limits = strong_plan_limits();
  limits.watchers_percent = 100;
  limits.fault_count_mean = 4;
  limits.slot_moves_percent = limits.resizes_percent = 0;
  Plan plan = draw_plan(seed, limits);
  plan.frontend_connection_count = 24;
  add_frontends(plan);
  return plan;
}

inline Plan plan_with_watchers(std::uint64_t seed) {
  PlanLimits limits;
  limits.operation_count = 200;
  limits.length = seconds(20);
  limits.fault_count_mean = 4;
  limits.hostile_client_percent = limits.many_keys_percent = 0;
  limits.no_anti_entropy_percent = limits.watchers_percent = 100;
  ask_plainly(limits);
  return draw_plan(seed, limits);
}

}  // namespace dynakv::test
