#include "dynakv/adapters/rocksdb/space/rocksdb_space.h"

#include <algorithm>
#include <utility>

namespace dynakv {
namespace {

constexpr std::uint64_t kUnlimitedBytes = std::uint64_t{1} << 60;
constexpr int kCallsUntilFree = 4;

std::string file_name_of(const std::string& path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

RocksDbSpace::RocksDbSpace(rocksdb::Env& env, std::string directory,
                           std::uint64_t reserve_bytes_min)
    : env_(env), directory_(std::move(directory)), reserve_bytes_min_(reserve_bytes_min) {
  measure();
}

void RocksDbSpace::note_demand(const Demand& demand) {
  {
    const std::lock_guard lock(mutex_);
    demand_ = demand;
    has_demand_ = true;
  }
  measure();
  if (calls_until_free_ == 0) return;
  const bool has_space = std::cmp_greater_equal(headroom_bytes_.load(), demand.slack_bytes / 2);
  calls_until_free_ = has_space ? calls_until_free_ - 1 : kCallsUntilFree;
}

std::uint64_t RocksDbSpace::free_bytes() const {
  std::uint64_t bytes = 0;
  const bool is_known = env_.GetFreeSpace(directory_, &bytes).ok();
  return is_known ? std::min(bytes, kUnlimitedBytes) : kUnlimitedBytes;
}

void RocksDbSpace::measure() {
  std::uint64_t usable = reserve_bytes_min_ == 0 ? kUnlimitedBytes : free_bytes();
  const std::lock_guard lock(mutex_);
  for (const auto& [name, bytes] : transient_) usable += bytes;
  const std::uint64_t recent = written_bytes_ - demand_.written_bytes;
  floor_bytes_ = has_demand_ ? kLogMarginBytes + demand_.unflushed_bytes + recent : 0;
  const std::uint64_t needed = floor_bytes_ + demand_.compaction_bytes;
  reserve_bytes_ =
      std::max(reserve_bytes_min_, needed + demand_.slack_bytes) + demand_.missing_ballast_bytes;
  headroom_bytes_ = static_cast<std::int64_t>(usable - reserve_bytes_);
  spare_bytes_ = static_cast<std::int64_t>(usable - needed);
  is_running_out_ = usable < needed + demand_.slack_bytes / 2;
  if (!is_nearly_full()) calls_until_free_ = 0;
}

bool RocksDbSpace::is_full(std::uint64_t new_bytes) {
  // Each byte is in the WAL and in a table for a while.
  const bool is_at_reserve = std::cmp_less(headroom_bytes_.load(), 2 * new_bytes);
  if (is_at_reserve && has_demand_) calls_until_free_ = kCallsUntilFree;
  return is_at_reserve || calls_until_free_ > 0;
}

bool RocksDbSpace::can_flush() const {
  if (reserve_bytes_min_ == 0) return true;
  // Without a known demand, only the reserve is certain to suffice.
  return free_bytes() >= (has_demand_ ? floor_bytes_ - kLogMarginBytes / 2 : reserve_bytes_.load());
}

void RocksDbSpace::add_transient(const std::string& path, std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  transient_[file_name_of(path)] += bytes;
}

void RocksDbSpace::forget_transient(const std::string& path) {
  const std::lock_guard lock(mutex_);
  transient_.erase(file_name_of(path));
}

bool RocksDbSpace::is_transient(const std::string& path) const {
  const std::lock_guard lock(mutex_);
  return transient_.contains(file_name_of(path));
}

}  // namespace dynakv
