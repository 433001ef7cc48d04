#include "dynakv/adapters/rocksdb/space/rocksdb_space.h"

#include <algorithm>

namespace dynakv {
namespace {

constexpr std::uint64_t kUnlimitedBytes = std::uint64_t{1} << 60;
constexpr int kCallsUntilFree = 4;

std::string file_name_of(const std::string& path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

RocksDbSpace::RocksDbSpace(RocksDbPlatform& platform, const RocksDbOptions& options)
    : platform_(platform), options_(options) {
  measure();
}

void RocksDbSpace::note_demand(const SpaceDemand& demand, std::uint64_t written_bytes) {
  std::unique_lock lock(mutex_);
  demand_ = demand;
  written_before_demand_ = written_bytes;
  lock.unlock();
  measure();
  lock.lock();
  if (calls_until_free_ == 0) return;
  calls_until_free_ = budget_.is_clear_of_reserve() ? calls_until_free_ - 1 : kCallsUntilFree;
}

std::uint64_t RocksDbSpace::free_bytes() const {
  const auto disk = platform_.disk_of(options_.directory);
  return disk ? std::min(disk->free_bytes, kUnlimitedBytes) : kUnlimitedBytes;
}

void RocksDbSpace::measure() {
  std::uint64_t usable = free_bytes();
  const std::lock_guard lock(mutex_);
  for (const auto& [name, bytes] : transient_) usable += bytes;
  SpaceDemand demand = demand_;
  demand.unflushed_bytes += written_bytes_ - written_before_demand_;
  budget_ = SpaceBudget(usable, *options_.reserve_bytes, demand);
  if (!budget_.is_nearly_full()) calls_until_free_ = 0;
}

SpaceBudget RocksDbSpace::budget() const {
  const std::lock_guard lock(mutex_);
  return budget_;
}

bool RocksDbSpace::is_full(std::uint64_t new_bytes) {
  const std::lock_guard lock(mutex_);
  if (budget_.is_full(new_bytes)) calls_until_free_ = kCallsUntilFree;
  return calls_until_free_ > 0 || is_refusing_;
}

bool RocksDbSpace::can_flush() const {
  return free_bytes() >= budget().floor_bytes() - options_.margin_bytes / 2;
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
