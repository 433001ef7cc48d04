#include "dynakv/sim/plan/plan_thresholds.h"

#include <algorithm>

namespace dynakv {
namespace {

/// A few records, and the bytes of a few.
constexpr std::size_t kFewRecords = 6;
constexpr std::size_t kFewBytes = 400;

/// Lowers half of the thresholds that it is given.
class ThresholdDraw {
 public:
  explicit ThresholdDraw(Random random) : random_(random) {}

  void operator()(std::size_t& threshold, std::size_t most, std::size_t least = 1) {
    const std::size_t drawn = least + random_.below(most - least + 1);
    if (random_.chance(1, 2)) threshold = std::min(threshold, drawn);
  }

 private:
  Random random_;
};

void lower_strong_thresholds(StrongOptions& options, ThresholdDraw lower) {
  RecordOptions& records = options.records;
  lower(records.packed_record_count, kFewRecords, 0);
  lower(records.packed_bytes, kFewBytes / 10, 0);
  lower(records.erased_per_element, 1, 0);
  lower(records.erased_margin, 2, 0);
  lower(records.skipped_record_count, kFewRecords);
  lower(records.stride_bytes, kFewBytes);
  lower(records.scan_record_count, kFewRecords * 4);
  lower(records.expired_bytes, kFewBytes);
  lower(records.page_record_count, kFewRecords);
  lower(records.page_bytes, kFewBytes);
  lower(records.collected_record_count, kFewRecords);
  lower(records.collected_bytes, kFewBytes);
  lower(records.obsolete_bytes, kFewBytes);
  lower(options.batch_work, kFewRecords * 4);
  lower(options.batch_bytes, kFewBytes);
  lower(options.step_work, kFewRecords);
  lower(options.held_reply_bytes, kFewBytes);
  lower(options.message_ask_count, 2);
  lower(options.message_bytes, kFewBytes);
  lower(options.page_bytes, kFewBytes);
  // Each page of a copy lists thousands of slots, so smaller ones would only cost time.
  lower(options.page_scan_count, 64, 32);
  lower(options.copy_count, 2);
  lower(records.block_record_count, 2);
  lower(records.tombstone_run_count, 2);
  lower(records.range_cache_bytes, kFewBytes * 4);
  lower(records.slice_work, kFewRecords * 2);
  lower(options.applied_work, 3);
  lower(options.large_item_count, 2, 0);
  lower(options.recent_name_bytes, kFewBytes * 10);
  lower(options.window_bytes, kFewBytes);
}

void lower_other_thresholds(ProtocolOptions& options, ThresholdDraw lower) {
  lower(options.coordinators.batch_size_max, kFewRecords);
  lower(options.objects.small_bytes_max, kFewBytes / 4);
  lower(options.hints.window_bytes, kFewBytes);
  lower(options.recovery.busy_page_bytes, kFewBytes);
  lower(options.recovery.merge_count, kFewRecords);
  lower(options.anti_entropy.page_bytes, kFewBytes);
  lower(options.anti_entropy.scan_count, kFewRecords);
  lower(options.reaping.scan_count, kFewRecords * 4);
  lower(options.scans.record_count, kFewRecords);
  lower(options.scans.page_bytes, kFewBytes);
  lower(options.handover.window, kFewRecords);
  lower(options.handover.erase_count, kFewRecords);
  lower(options.hints.sweep_count, kFewRecords);
  lower(options.reaping.listed_object_count, 1);
  lower(options.reaping.candidate_bytes, kFewBytes * 10);
  lower(options.scans.owner_count, 4);
  lower(options.gossip.left_count, 0, 0);
}

}  // namespace

void draw_thresholds(Plan& plan, const PlanLimits& limits, Random random) {
  if (!random.chance(limits.small_thresholds_percent, 100)) return;
  plan.has_small_thresholds = true;
  SimulationOptions& simulation = plan.simulation;
  lower_strong_thresholds(simulation.protocol.strong, ThresholdDraw(random.stream("strong")));
  lower_other_thresholds(simulation.protocol, ThresholdDraw(random.stream("others")));
  // This covers the pages whose sizes are constants.
  ThresholdDraw(random.stream("disks"))(simulation.disturbances.scan_count_max, kFewRecords);
}

}  // namespace dynakv
