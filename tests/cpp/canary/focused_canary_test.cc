// Injected bugs that need a feature which few plans have. The plans here all have it.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <string>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/sim/plan/plan_faults.h"
#include "dynakv/sim/run/run.h"
#include "tests/cpp/support/recorded_plans.h"

namespace dynakv {
namespace {

class FocusedCanary : public ::testing::Test {
 protected:
  FocusedCanary() {
    limits.operation_count = 400;
    limits.length = seconds(40);
    limits.fault_count_mean = 15;
    limits.hostile_client_percent = 0;
    test::ask_plainly(limits);
  }
  void TearDown() override { planted_canary = nullptr; }

  /// Finds a seed whose run reports `words` with the bug, and checks that it passes without.
  void expect_caught(Canary bug, const std::string& words) {
    constexpr std::uint64_t kSeedCountMax = 300;
    for (std::uint64_t seed = 1; seed <= kSeedCountMax; ++seed) {
      Plan plan = draw_plan(seed, limits);
      if (adjust) adjust(plan);
      planted_canary = &row_of(bug);
      const bool is_caught =
          std::ranges::any_of(run_plan(plan).violations, [&](const Violation& violation) {
            return violation.detail.find(words) != std::string::npos;
          });
      planted_canary = nullptr;
      if (!is_caught) continue;
      std::printf("  \"%s\": seed %s\n", words.c_str(), std::to_string(seed).c_str());
      EXPECT_TRUE(run_plan(plan).violations.empty()) << "seed " << seed << " without the bug";
      return;
    }
    ADD_FAILURE() << row_of(bug).breaks << ": not caught within " << kSeedCountMax << " seeds";
  }

  /// Every plan has only these faults, one every two seconds, on disks whose syncs are slow.
  void repeat_fault(FaultKind kind) {
    adjust = [kind](Plan& plan) {
      SimulationOptions& options = plan.simulation;
      options.sync_before_effects = true;
      options.sync_delay_mean = milliseconds(60);
      plan.perturbations.clear();
      plan.faults.clear();
      for (int i = 1; i < 19; ++i) {
        plan.faults.push_back({.at = Instant{} + seconds(2) * i,
                               .kind = kind,
                               .a = i % options.node_count,
                               .lasts = milliseconds(300)});
      }
    };
  }

  PlanLimits limits;
  std::function<void(Plan&)> adjust;
};

TEST_F(FocusedCanary, I9ACoordinatorThatCountsItsCopyBeforeItIsSynced) {
  repeat_fault(FaultKind::power_loss);
  expect_caught(Canary::own_copy_counts_unsynced, "is not durable there");
}

TEST_F(FocusedCanary, I4ACoordinatorThatKeepsItsActorsAfterAPowerLoss) {
  repeat_fault(FaultKind::power_loss);
  expect_caught(Canary::actor_outlives_power_loss, " names ");
}

TEST_F(FocusedCanary, I4ACoordinatorThatKeepsItsActorsAfterAFailedSync) {
  repeat_fault(FaultKind::sync_failure);
  expect_caught(Canary::actor_outlives_early_write, " names ");
}

TEST_F(FocusedCanary, I15APowerLossThatLooksLikeARollback) {
  repeat_fault(FaultKind::power_loss);
  expect_caught(Canary::early_write_names_its_step, "reports a rollback");
}

TEST_F(FocusedCanary, I18SavedTreesThatLackTheLatestChanges) {
  limits.no_anti_entropy_percent = 0;
  adjust = [](Plan& plan) { plan.simulation.protocol.summaries.object_count_min = 0; };
  expect_caught(Canary::journal_not_replayed, "did not match its objects");
  expect_caught(Canary::journal_not_replayed, "objects, but stores");
}

TEST_F(FocusedCanary, I28ADelayedDeleteThatRemovesALaterValue) {
  limits.chosen_contexts_percent = 100;
  expect_caught(Canary::late_write_is_applied, "without holding it");
}

TEST_F(FocusedCanary, I28ADelayedWriteThatWinsARegister) {
  limits.more_buckets_percent = 100;
  expect_caught(Canary::late_write_is_applied, "after its deadline");
}

TEST_F(FocusedCanary, I41ANodeThatTrustsItsWrongClock) {
  limits.lifetimes_percent = 100;
  expect_caught(Canary::wrong_clock_is_trusted, "before its TTL ends");
}

TEST_F(FocusedCanary, I12ASessionThatIsRefusedAfterItsKeyWasReapedAndMoved) {
  limits.slot_moves_percent = 100;
  limits.no_anti_entropy_percent = 0;
  limits.perturbed_percent = 0;
  limits.length = seconds(120);
  // The writer's next read is the final one, after the tombstone was reaped and the slot moved.
  adjust = [](Plan& plan) {
    plan.faults.clear();
    plan.operations = {{.at = Instant{} + seconds(5), .client = 0, .kind = PlannedKind::put},
                       {.at = Instant{} + seconds(7), .client = 1, .kind = PlannedKind::get},
                       {.at = Instant{} + seconds(9), .client = 1, .kind = PlannedKind::remove}};
    plan.layout_changes = {
        {.at = Instant{} + seconds(100), .moved_percent = 100, .seed = plan.seed}};
  };
  expect_caught(Canary::reaped_keys_do_not_move, "as stale");
}

TEST_F(FocusedCanary, ARangeReadThatMissesAnItemBeyondAShortPage) {
  limits.collections_percent = 100;
  expect_caught(Canary::range_passes_short_page, "a range read missed");
}

TEST_F(FocusedCanary, ARangeReadThatShowsADeletedItemBeyondAShortPage) {
  limits.collections_percent = 100;
  limits.chosen_contexts_percent = 100;
  limits.operation_count = 1500;
  limits.fault_count_mean = 1;
  // Owners must differ in two places at once, so nothing repairs them.
  adjust = [](Plan& plan) {
    add_repeated_splits(plan, Random(plan.seed));
    plan.simulation.defaults.mode = QuorumMode::strict;
    plan.simulation.defaults.read_repair = ReadRepair::off;
    plan.simulation.protocol.hints.bytes_max = 0;
    plan.simulation.protocol.anti_entropy.is_on = false;
    plan.collection_count = 1;
    for (PlannedRange& range : plan.ranges) range.page_size = 1 + range.page_size % 2;
  };
  expect_caught(Canary::range_passes_short_page, "a range read shows a deleted");
}

TEST_F(FocusedCanary, ARangeReadThatNeverHearsOfTombstones) {
  limits.collections_percent = 100;
  limits.chosen_contexts_percent = 100;
  expect_caught(Canary::range_omits_tombstones, "a range read shows a deleted");
}

TEST_F(FocusedCanary, AKeyThatIsUnusableAfterItsBucketChangedKind) {
  limits.kind_changes_percent = 100;
  expect_caught(Canary::other_kind_is_refused, "is unusable");
}

TEST_F(FocusedCanary, I29AHintThatOutlivesTheClearOfItsBucket) {
  limits.clears_percent = 100;
  limits.operation_count = 20;
  expect_caught(Canary::hints_outlive_clear, "from before a clear");
}

TEST_F(FocusedCanary, I29ACachedObjectThatOutlivesTheClearOfItsBucket) {
  limits.clears_percent = 100;
  limits.operation_count = 20;
  expect_caught(Canary::cache_outlives_clear, "from before a clear");
}

TEST_F(FocusedCanary, I29AWriteThatTheErasureOfItsBucketTakesAlong) {
  limits.clears_percent = 100;
  limits.operation_count = 20;
  expect_caught(Canary::clear_erases_new_writes, "is lost");
}

}  // namespace
}  // namespace dynakv
