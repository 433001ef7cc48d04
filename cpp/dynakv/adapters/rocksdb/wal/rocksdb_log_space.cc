#include "dynakv/adapters/rocksdb/wal/rocksdb_log_space.h"

namespace dynakv {
namespace {

/// The spare grows in steps of this part of the margin. The WAL grows by a whole margin, unless
/// that would take the space of the next flush.
constexpr std::uint64_t kSmallStepsPerMargin = 8;

/// With the headers that the WAL adds: 7 bytes for each record and for each block of 32 KiB.
std::uint64_t with_headers(std::uint64_t bytes) { return bytes + bytes / 1024 + 32; }

}  // namespace

std::uint64_t RocksDbLogSpace::small_step_bytes() const {
  return options_.margin_bytes / kSmallStepsPerMargin;
}

void RocksDbLogSpace::take_over(const std::string& path) {
  log_ = {platform_.allocation_of(path)};
  if (extend(log_, promised_bytes_, options_.margin_bytes)) log_.allocated_bytes -= promised_bytes_;
}

bool RocksDbLogSpace::allocate(std::uint64_t batch_bytes) {
  const std::uint64_t bytes = with_headers(batch_bytes);
  const std::lock_guard lock(mutex_);
  if (!spare_.allocation && spare_.allocated_bytes < bytes) {
    spare_ = {platform_.unnamed_allocation(options_.directory)};
  }
  if (!extend(spare_, bytes, small_step_bytes()) || !extend(log_, bytes, options_.margin_bytes)) {
    return false;
  }
  log_.allocated_bytes -= bytes;
  promised_bytes_ = bytes;
  return true;
}

bool RocksDbLogSpace::extend(File& file, std::uint64_t bytes, std::uint64_t ahead_bytes) {
  const auto try_to_allocate = [&file](std::uint64_t wanted) {
    const bool is_allocated = !file.allocation || file.allocation->extend(wanted);
    if (is_allocated) file.allocated_bytes = wanted;
    return is_allocated;
  };
  if (file.allocated_bytes >= bytes) return true;
  const bool is_short = space_.free_bytes() < space_.budget().floor_bytes() + bytes + ahead_bytes;
  if (try_to_allocate(bytes + (is_short ? small_step_bytes() : ahead_bytes))) return true;
  ballast_.give_up();
  return try_to_allocate(bytes + 1);
}

}  // namespace dynakv
