// Injected bugs that a scenario with default options must catch.
#include <gtest/gtest.h>

#include <cstdio>
#include <string>

#include "dynakv/domain/canary.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

struct ScenarioBug {
  const CanaryRow* row;
  std::vector<Violation> (*check)(std::uint64_t seed);
};

class ScenarioCanary : public ::testing::TestWithParam<ScenarioBug> {};

TEST_P(ScenarioCanary, IsCaught) {
  constexpr std::uint64_t kSeedCountMax = 400;
  const auto [row, check] = GetParam();
  for (std::uint64_t seed = 1; seed <= kSeedCountMax; ++seed) {
    planted_canary = row;
    const std::vector<Violation> violations = check(seed);
    planted_canary = nullptr;
    if (violations.empty()) continue;
    std::printf("  seed %s: %s\n", std::to_string(seed).c_str(), violations.front().detail.c_str());
    EXPECT_TRUE(check(seed).empty()) << "seed " << seed << " without the bug";
    return;
  }
  FAIL() << row->breaks << ": not caught within " << kSeedCountMax << " seeds";
}

INSTANTIATE_TEST_SUITE_P(
    Defaults, ScenarioCanary,
    ::testing::Values(
        ScenarioBug{&row_of(DomainCanary::stale_write_erases_expired), check_extended_expiry},
        ScenarioBug{&row_of(DomainCanary::new_deadline_revives_expired), check_extended_expiry},
        ScenarioBug{&row_of(DomainCanary::stub_wins_join), check_extended_expiry},
        ScenarioBug{&row_of(DomainCanary::any_entry_becomes_stub), check_extended_expiry},
        ScenarioBug{&row_of(Canary::unequal_copies_stay), check_expired_space},
        ScenarioBug{&row_of(DomainCanary::disputed_deadline_is_used), check_power_cut},
        ScenarioBug{&row_of(Canary::link_is_not_probed), check_killed_during_load},
        ScenarioBug{&row_of(DomainCanary::rival_is_overlooked), check_one_winner},
        ScenarioBug{&row_of(Canary::fallback_counts_as_owner), check_one_winner},
        ScenarioBug{&row_of(Canary::loser_keeps_value), check_one_winner},
        ScenarioBug{&row_of(Canary::expired_entries_stay), check_expired_space},
        ScenarioBug{&row_of(Canary::expired_hints_stay), check_expired_space},
        ScenarioBug{&row_of(Canary::slow_disk_leads_rounds), check_reaping_rate},
        ScenarioBug{&row_of(Canary::disputed_clock_is_trusted), check_power_cut},
        ScenarioBug{&row_of(Canary::lock_outlasts_dispute), check_power_cut},
        ScenarioBug{&row_of(Canary::order_leaves_slow_owner), check_concurrent_updates},
        ScenarioBug{&row_of(Canary::delegation_ignores_writes), check_concurrent_updates},
        ScenarioBug{&row_of(Canary::condition_checked_once), check_concurrent_updates},
        ScenarioBug{&row_of(Canary::delete_has_one_round), check_logouts},
        ScenarioBug{&row_of(Canary::retry_leaves_no_marker), check_sequential_writes},
        ScenarioBug{&row_of(Canary::adopted_add_counts_nothing), check_sequential_writes},
        ScenarioBug{&row_of(Canary::replaced_attempt_runs_again), check_consumed_jobs},
        ScenarioBug{&row_of(Canary::modest_sender_is_refused), check_neighbours},
        ScenarioBug{&row_of(Canary::waiting_counts_as_load), check_neighbours},
        ScenarioBug{&row_of(Canary::needed_hint_is_refused), check_long_outage},
        ScenarioBug{&row_of(Canary::one_reap_round_at_a_time), check_reaping_rate}),
    [](const auto& bug) { return std::string(bug.param.row->name); });

}  // namespace
}  // namespace dynakv
