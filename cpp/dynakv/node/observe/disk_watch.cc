#include "dynakv/node/observe/disk_watch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "dynakv/adapters/system/system_directories.h"
#include "dynakv/node/observe/node_status.h"

namespace dynakv {
namespace {

constexpr Duration kDiskLookInterval = milliseconds(500);
/// Disk space is low below this share of the file system, or below twice the reserve.
constexpr std::uint64_t kLowSpacePercent = 10;
/// Bounds the counters and the `file` label of the metrics.
constexpr std::size_t kNamedFileCountMax = 8;

}  // namespace

bool DiskWatch::is_out_of_space(const StepRunner& runner) const {
  return store_.condition() == StoreCondition::disk_full || runner.has_held_batch();
}

void DiskWatch::follow(Instant now, const StepRunner& runner) {
  if (const bool is_out = is_out_of_space(runner); std::exchange(was_full_, is_out) != is_out) {
    log_.write(is_out ? LogLevel::error : LogLevel::warning,
               is_out ? "the disk is full; puts are refused until space is freed"
                      : "the disk has free space again; puts are accepted");
  }
  if (now < next_look_at_ || !store_.is_on_disk()) return;
  next_look_at_ = now + kDiskLookInterval;
  log_corrupt_files();
  if (store_.has_pending()) return;
  if (const auto live = runner.core().live_bytes()) store_.note_live_bytes(*live);
}

void DiskWatch::log_corrupt_files() {
  for (const std::string& file : store_.corrupt_files()) {
    if (!logged_files_.insert(file).second) continue;
    log_.write(LogLevel::error,
               "the file " + printable(store_directory(options_.data_dir) + "/" + file, 1024) +
                   " is corrupt; its records are read from the other owners, but it cannot be "
                   "compacted; check the disk, stop this node" +
                   kRejoinRemedy);
  }
}

DiskSize DiskWatch::size() const {
  const auto found =
      store_.is_on_disk() ? disk_space(store_directory(options_.data_dir)) : std::nullopt;
  return found ? DiskSize{found->total_bytes, found->free_bytes} : DiskSize{};
}

std::map<std::string, std::uint64_t> DiskWatch::counters(const StepRunner& runner) const {
  std::map<std::string, std::uint64_t> values;
  for (const auto& [name, value] : store_.gauges()) values["node." + name] = value;
  // After gauges(), which checks the free space.
  values["node.disk_full"] = is_out_of_space(runner) ? 1 : 0;
  values["node.disk_low"] = 0;
  const std::vector<std::string> corrupt = store_.corrupt_files();
  values["node.corrupt_files"] = corrupt.size();
  for (std::size_t i = 0; i < std::min(corrupt.size(), kNamedFileCountMax); ++i) {
    values[std::string(kCorruptFilePrefix) + corrupt[i]] = 1;
  }
  const DiskSize disk = size();
  if (disk.total_bytes == 0) return values;
  values["node.disk_low"] = disk.free_bytes < std::max(disk.total_bytes / 100 * kLowSpacePercent,
                                                       2 * values["node.disk_reserve_bytes"]);
  values["node.disk_free_bytes"] = disk.free_bytes;
  values["node.disk_total_bytes"] = disk.total_bytes;
  return values;
}

}  // namespace dynakv
