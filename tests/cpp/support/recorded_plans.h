// Limits with which recorded seeds draw the plans that they drew when they failed.
#pragma once

#include "dynakv/sim/plan/plan.h"

namespace dynakv::test {

/// One bucket, and writes that carry what their session knows.
inline void ask_plainly(PlanLimits& limits) {
  limits.more_buckets_percent = 0;
  limits.chosen_contexts_percent = 0;
  limits.lifetimes_percent = 0;
  limits.confirming_gets_percent = 0;
  limits.hours_off_percent = 0;
  limits.layout_changes_percent = 0;
  limits.slot_moves_percent = 0;
  limits.resizes_percent = 0;
  limits.quorum_steps_percent = 0;
  limits.called_dead_percent = 0;
  limits.datacenters_percent = 0;
  limits.scans_percent = 0;
  limits.collections_percent = 0;
  limits.kind_changes_percent = 0;
  limits.clears_percent = 0;
  limits.mixed_releases_percent = 0;
  limits.typed_percent = 0;
  limits.frontends_percent = 0;
  limits.small_thresholds_percent = 0;
  limits.small_disks_percent = 0;
  limits.sick_disks_percent = 0;
  limits.deep_fill_percent = 0;
  limits.full_cluster_percent = 0;
}

/// Before 2026-11-22: the end of a partition ended all, witnesses were away by chance only, and
/// every client was told the layout.
inline PlanLimits before_partitions_overlapped() {
  PlanLimits limits;
  limits.absent_witness_percent = 0;
  limits.hasty_stop_percent = 0;
  limits.second_wipe_percent = 0;
  limits.many_keys_percent = 0;
  limits.partitions_end_together = true;
  limits.untold_clients_percent = 0;
  limits.hostile_client_percent = 0;
  limits.no_anti_entropy_percent = 100;
  ask_plainly(limits);
  return limits;
}

}  // namespace dynakv::test
