// The scenarios that require exact results of clients with default options.
#include "dynakv/sim/run/scenario.h"

#include <gtest/gtest.h>

#include "tests/cpp/support/seeds.h"

namespace dynakv {
namespace {

void expect_no_violation(std::vector<Violation> (*check)(std::uint64_t), std::uint64_t count) {
  const auto chosen = test::seed_from_environment();
  for (std::uint64_t seed = chosen.value_or(1); seed <= chosen.value_or(count); ++seed) {
    for (const Violation& violation : check(seed)) {
      ADD_FAILURE() << violation.detail << "\n" << test::replay_command(seed);
    }
  }
}

TEST(Scenarios, I32AnExtendedKeyKeepsItsDataAndAnExpiredOneStaysEmpty) {
  expect_no_violation(check_extended_expiry, 30);
}

TEST(Scenarios, I41ADisputedTimeEndsNothingEarlyAndNoLockLate) {
  expect_no_violation(check_power_cut, 30);
}

TEST(Scenarios, I42AKilledNodeFailsNoPutOfABulkLoad) {
  expect_no_violation(check_killed_during_load, 40);
}

TEST(Scenarios, I44ConcurrentUpdatesLoseNoEdit) {
  expect_no_violation(check_concurrent_updates, 12);
}

TEST(Scenarios, I44ARefreshUndoesNoLogout) { expect_no_violation(check_logouts, 20); }

TEST(Scenarios, I45OneFaultLeavesNoWrongKeyToASequentialClient) {
  expect_no_violation(check_sequential_writes, 60);
}

TEST(Scenarios, I45DeletedJobsDoNotReturnBesideAHungDisk) {
  expect_no_violation(check_consumed_jobs, 12);
}

TEST(Scenarios, I46WaitingRequestsDelayNoOtherApplication) {
  expect_no_violation(check_neighbours, 4);
}

TEST(Scenarios, I47PutsOutlastTheLimitsForHints) { expect_no_violation(check_long_outage, 6); }

TEST(Scenarios, I47ReapingKeepsUpOverLongLinksAndBesideASlowDisk) {
  expect_no_violation(check_reaping_rate, 6);
  // Here the slow node loses every collision with its deputy.
  EXPECT_TRUE(check_reaping_rate(34).empty());
}

TEST(Scenarios, I48AConditionHasOneWinner) { expect_no_violation(check_one_winner, 30); }

TEST(Scenarios, I49ExpiredValuesFreeTheirSpace) { expect_no_violation(check_expired_space, 20); }

TEST(Scenarios, I50DisturbedSchedulesLeaveNoGapInAFeed) { expect_no_violation(check_feed, 10); }

TEST(ScenariosExtended, HoldForManySeeds) {
  for (const auto check :
       {check_extended_expiry, check_power_cut, check_concurrent_updates, check_logouts,
        check_sequential_writes, check_consumed_jobs, check_neighbours, check_long_outage,
        check_reaping_rate, check_one_winner, check_expired_space, check_killed_during_load,
        check_feed}) {
    expect_no_violation(check, 300);
  }
}

}  // namespace
}  // namespace dynakv
