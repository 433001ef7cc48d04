#include "dynakv/adapters/rocksdb/space/rocksdb_compaction_switch.h"

#include <string>
#include <utility>

namespace dynakv {
namespace {

/// Other compactions than the failed one get their turn after this time.
constexpr Duration kSuspensionMax = seconds(30);
constexpr Duration kSuspensionMin = seconds(2);
constexpr int kNoLevel0Limit = 1 << 20;

}  // namespace

void RocksDbCompactionSwitch::follow(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                                     const State& state) {
  const rocksdb::ColumnFamilyOptions usual;
  const auto apply = [&] {
    const auto limit = [this](int usual_count) {
      return std::to_string(usual_count + extra_tables_);
    };
    // They are in effect even if their file or the manifest cannot be written.
    db.SetOptions(&family,
                  {{"disable_auto_compactions", obstacle_ != Obstacle::none ? "true" : "false"},
                   {"level0_slowdown_writes_trigger", limit(usual.level0_slowdown_writes_trigger)},
                   {"level0_stop_writes_trigger", limit(usual.level0_stop_writes_trigger)},
                   {"soft_pending_compaction_bytes_limit",
                    std::to_string(extra_tables_ > 0 ? 0 : state.debt_bytes_max)}})
        .PermitUncheckedError();
  };
  const bool is_first = !std::exchange(has_begun_, true);
  if (obstacle_ != Obstacle::none) {
    const bool has_space = obstacle_ == Obstacle::no_space && !state.is_disk_full;
    if (state.now - suspended_at_ < (has_space ? kSuspensionMin : kSuspensionMax)) return;
    obstacle_ = Obstacle::none;
    apply();
  } else if (state.noted != Obstacle::none) {
    obstacle_ = state.noted;
    extra_tables_ = kNoLevel0Limit;
    suspended_at_ = state.now;
    apply();
  } else if (is_first &&
             std::cmp_greater_equal(state.level0_count, usual.level0_slowdown_writes_trigger)) {
    extra_tables_ = static_cast<int>(state.level0_count);
    apply();
  } else if (extra_tables_ > 0 &&
             std::cmp_less(state.level0_count, usual.level0_file_num_compaction_trigger)) {
    extra_tables_ = 0;
    apply();
  }
}

}  // namespace dynakv
