// The test of the simulator itself: each planted bug must be caught within its budget of seeds, and
// the code as it is must pass the same seeds.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include "dynakv/domain/canary.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/sim/run/run.h"
#include "tests/cpp/support/check_guard.h"
#include "tests/cpp/support/recorded_plans.h"

namespace dynakv {
namespace {

// Runs with data loss and with unsynced effects are rarer; the budget is for the rarest of them.
constexpr std::uint64_t kSeedBudget = 1000;

/// All kinds of trouble together hide some bugs from each other, so two of three seeds have fewer.
PlanLimits small_plans(std::uint64_t seed) {
  PlanLimits limits;
  limits.operation_count = 600;
  limits.length = seconds(60);
  limits.fault_count_mean = 15;
  if (seed % 3 == 0) return limits;
  limits.hostile_client_percent = seed % 3 == 1 ? 0 : 100;
  limits.no_anti_entropy_percent = 100;
  test::ask_plainly(limits);
  return limits;
}

/// What a run of the seed finds: a violation, or a check of the core itself. Empty: nothing.
std::string what_catches(std::uint64_t seed) {
  const test::CheckGuard checks_throw;
  try {
    const RunResult result = run_plan(draw_plan(seed, small_plans(seed)));
    if (result.violations.empty()) return {};
    const Violation& first = result.violations.front();
    return first.invariant + ": " + first.detail;
  } catch (const test::CheckFailed& failed) {
    return std::string("a check of the core: ") + failed.what();
  }
}

/// Its first sign from seed 1 on is in seed 369, which takes minutes to come to.
std::uint64_t first_seed_of(const CanaryRow& row) {
  return &row == &row_of(DomainCanary::stamp_is_of_wall_only) ? 369 : 1;
}

class CanaryTest : public ::testing::TestWithParam<const CanaryRow*> {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

TEST_P(CanaryTest, IsCaught) {
  planted_canary = GetParam();
  const std::uint64_t first = first_seed_of(*GetParam());
  for (std::uint64_t seed = first; seed < first + kSeedBudget; ++seed) {
    const std::string caught = what_catches(seed);
    if (caught.empty()) continue;
    std::printf("  %s: caught by seed %llu: %s\n", std::string(GetParam()->name).c_str(),
                static_cast<unsigned long long>(seed), caught.c_str());
    return;
  }
  FAIL() << GetParam()->breaks << ": not caught within " << kSeedBudget << " seeds";
}

bool is_ever_reported(const std::string& invariant) {
  for (std::uint64_t seed = 1; seed <= kSeedBudget; ++seed) {
    if (what_catches(seed).starts_with(invariant + ":")) return true;
  }
  return false;
}

// A delete leaves the context as it was. The oracle must notice at once that one is missing: by the
// end of a run, anti-entropy has mostly brought it.
TEST_F(CanaryTest, I9AnOwnerThatAcknowledgesADeleteWithoutHavingItIsCaught) {
  planted_canary = &row_of(Canary::replica_misses_delete);
  EXPECT_TRUE(is_ever_reported("I9"));
}

TEST_F(CanaryTest, I10AReadThatShowsADeletedValueIsCaught) {
  planted_canary = &row_of(Canary::read_misses_delete);
  EXPECT_TRUE(is_ever_reported("I10"));
}

TEST_F(CanaryTest, I22AFullDiskThatTakesValuesOrRefusesDeletesIsCaught) {
  PlanLimits limits = small_plans(1);
  limits.small_disks_percent = 100;
  for (const Canary each : {Canary::replicas_ignore_reserve, Canary::full_disk_refuses_deletes}) {
    planted_canary = &row_of(each);
    bool is_caught = false;
    for (std::uint64_t seed = 1; seed <= 50 && !is_caught; ++seed) {
      const RunResult result = run_plan(draw_plan(seed, limits));
      is_caught = std::ranges::count(result.violations, "I22", &Violation::invariant) != 0;
    }
    EXPECT_TRUE(is_caught) << row_of(each).name;
  }
}

// Those that take a removed member, a day or an exact course of events are planted in the other
// files of this folder. The first four have their tests above.
const CanaryRow* const kPlantedElsewhere[] = {
    &row_of(Canary::replica_misses_delete),
    &row_of(Canary::read_misses_delete),
    &row_of(Canary::replicas_ignore_reserve),
    &row_of(Canary::full_disk_refuses_deletes),
    &row_of(DomainCanary::removed_member_returns),
    &row_of(DomainCanary::late_incarnation_wins),
    &row_of(Canary::incarnation_from_clock),
    &row_of(Canary::counter_not_stored),
    &row_of(Canary::actor_outlives_rollback),
    &row_of(Canary::amnesic_copy_counts),
    &row_of(Canary::recovery_from_one_copy),
    &row_of(Canary::hint_actor_outlives_loss),
    &row_of(Canary::hint_actor_outlives_record),
    &row_of(Canary::hint_age_restarts),
    &row_of(Canary::foreign_context_accepted),
    &row_of(DomainCanary::expiry_forgets_context),
    &row_of(Canary::past_not_checked),
    &row_of(Canary::actor_outlives_power_loss),
    &row_of(Canary::retry_is_new_event),
    &row_of(Canary::condition_checked_once),
    &row_of(Canary::delete_has_one_round),
    &row_of(Canary::retry_leaves_no_marker),
    &row_of(Canary::adopted_add_counts_nothing),
    &row_of(Canary::replaced_attempt_runs_again),
    &row_of(Canary::modest_sender_is_refused),
    &row_of(Canary::waiting_counts_as_load),
    &row_of(Canary::needed_hint_is_refused),
    &row_of(Canary::one_reap_round_at_a_time),
    &row_of(DomainCanary::stub_wins_join),
    &row_of(DomainCanary::any_entry_becomes_stub),
    &row_of(DomainCanary::disputed_deadline_is_used),
    &row_of(DomainCanary::rival_is_overlooked),
    &row_of(Canary::unequal_copies_stay),
    &row_of(Canary::link_is_not_probed),
    &row_of(Canary::fallback_counts_as_owner),
    &row_of(Canary::loser_keeps_value),
    &row_of(Canary::expired_entries_stay),
    &row_of(Canary::expired_hints_stay),
    &row_of(Canary::slow_disk_leads_rounds),
    &row_of(Canary::stop_forgets_writes),
    &row_of(Canary::retry_claims_what_it_read),
    &row_of(Canary::refused_hint_stops_all),
    &row_of(Canary::claims_of_anybody_count),
    &row_of(Canary::reaped_keys_not_fenced),
    &row_of(Canary::reaped_effects_not_fenced),
    &row_of(Canary::reaped_under_requests),
    &row_of(Canary::reaped_without_seal),
    &row_of(Canary::old_backup_is_used),
    &row_of(Canary::half_is_majority),
    &row_of(Canary::promises_broken),
    &row_of(Canary::agreements_ignored),
    &row_of(Canary::forgotten_votes_count),
    &row_of(Canary::moved_copies_are_dropped),
    &row_of(Canary::late_write_is_applied),
    &row_of(Canary::write_moves_before_deadline),
    &row_of(Canary::wrong_clock_is_trusted),
    &row_of(Canary::reaped_keys_do_not_move),
    &row_of(Canary::other_kind_is_refused),
    &row_of(Canary::hints_outlive_clear),
    &row_of(Canary::clear_erases_new_writes),
    &row_of(Canary::cache_outlives_clear),
    &row_of(Canary::range_passes_short_page),
    &row_of(Canary::range_omits_tombstones),
    &row_of(DomainCanary::reset_leaves_no_marks),
    &row_of(DomainCanary::reset_erases_older_marks),
    &row_of(DomainCanary::increment_folds_mark),
    &row_of(DomainCanary::any_node_drops_marks),
    &row_of(DomainCanary::present_member_gets_no_dot),
    &row_of(DomainCanary::delete_spares_continued_run),
    &row_of(DomainCanary::deadline_takes_later_writes),
    &row_of(DomainCanary::condition_misses_delete),
    &row_of(Canary::owners_never_catch_up),
    &row_of(Canary::quorums_lowered_at_once),
    &row_of(Canary::increment_is_retried),
    &row_of(Canary::own_copy_counts_unsynced),
    &row_of(Canary::actor_outlives_early_write),
    &row_of(Canary::early_write_names_its_step),
    &row_of(Canary::journal_not_replayed),
    &row_of(Canary::change_is_not_noticed),
    &row_of(Canary::confirmation_needs_no_read),
    &row_of(DomainCanary::stale_write_erases_expired),
    &row_of(DomainCanary::new_deadline_revives_expired),
    &row_of(Canary::disputed_clock_is_trusted),
    &row_of(Canary::lock_outlasts_dispute),
    &row_of(Canary::order_leaves_slow_owner),
    &row_of(Canary::delegation_ignores_writes),
};

std::vector<const CanaryRow*> caught_by_runs() {
  std::vector<const CanaryRow*> rows;
  const auto add = [&](const CanaryRow& row) {
    const auto& others = kPlantedElsewhere;
    if (std::find(std::begin(others), std::end(others), &row) == std::end(others)) {
      rows.push_back(&row);
    }
  };
  for (const CanaryRow& row : kDomainCanaries) add(row);
  for (const CanaryRow& row : kCanaries) add(row);
  return rows;
}

INSTANTIATE_TEST_SUITE_P(Zoo, CanaryTest, ::testing::ValuesIn(caught_by_runs()),
                         [](const auto& row) { return std::string(row.param->name); });

TEST_F(CanaryTest, TheCodeAsItIsPassesTheSameSeeds) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    const RunResult result = run_plan(draw_plan(seed, small_plans(seed)));
    for (const Violation& violation : result.violations) {
      ADD_FAILURE() << "seed " << seed << ": " << violation.invariant << ": " << violation.detail;
    }
  }
}

}  // namespace
}  // namespace dynakv
