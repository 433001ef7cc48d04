// Injected bugs in counters and sets. The checks of the clients' histories must catch each one.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <string>

#include "dynakv/domain/canary.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/sim/plan/plan_faults.h"
#include "dynakv/sim/run/run.h"
#include "tests/cpp/support/recorded_plans.h"

namespace dynakv {
namespace {

Plan plan_with_only_data_types(std::uint64_t seed, bool needs_overlap) {
  PlanLimits limits;
  limits.operation_count = 1600;
  limits.length = seconds(40);
  limits.fault_count_mean = 3;
  limits.hostile_client_percent = 0;
  limits.no_anti_entropy_percent = 100;
  test::ask_plainly(limits);
  limits.typed_percent = 100;
  Plan plan = draw_plan(seed, limits);
  plan.operations.clear();
  plan.key_count = 1;
  // Both sides of a partition must acknowledge writes.
  plan.simulation.defaults.r = plan.simulation.defaults.w = QuorumSize::count(1);
  // Only a strict delete must have seen what its context covers.
  if (needs_overlap)
    plan.simulation.defaults.r = plan.simulation.defaults.w = QuorumSize::majority();
  std::erase_if(plan.faults, [](const PlannedFault& fault) {
    return fault.kind == FaultKind::split || loses_data(fault.kind);
  });
  add_repeated_splits(plan, Random(seed));
  return plan;
}

class TypedCanary : public ::testing::TestWithParam<const CanaryRow*> {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

TEST_P(TypedCanary, IsCaught) {
  constexpr std::uint64_t kSeedCountMax = 300;
  const auto is_of_data_types = [](const Violation& violation) {
    return violation.invariant == "I30" || violation.invariant == "I31";
  };
  for (std::uint64_t seed = 1; seed <= kSeedCountMax; ++seed) {
    const Plan plan = plan_with_only_data_types(
        seed, GetParam() == &row_of(DomainCanary::delete_spares_continued_run));
    planted_canary = GetParam();
    const std::vector<Violation> violations = run_plan(plan).violations;
    planted_canary = nullptr;
    const auto found = std::ranges::find_if(violations, is_of_data_types);
    if (found == violations.end()) continue;
    std::printf("  seed %s: %s\n", std::to_string(seed).c_str(), found->detail.c_str());
    EXPECT_TRUE(run_plan(plan).violations.empty()) << "seed " << seed << " without the bug";
    return;
  }
  FAIL() << GetParam()->breaks << ": not caught within " << kSeedCountMax << " seeds";
}

INSTANTIATE_TEST_SUITE_P(DataTypes, TypedCanary,
                         ::testing::Values(&row_of(DomainCanary::reset_leaves_no_marks),
                                           &row_of(DomainCanary::reset_erases_older_marks),
                                           &row_of(DomainCanary::increment_folds_mark),
                                           &row_of(DomainCanary::any_node_drops_marks),
                                           &row_of(DomainCanary::present_member_gets_no_dot),
                                           &row_of(DomainCanary::delete_spares_continued_run),
                                           &row_of(DomainCanary::deadline_takes_later_writes),
                                           &row_of(Canary::increment_is_retried)),
                         [](const auto& row) { return std::string(row.param->name); });

}  // namespace
}  // namespace dynakv
