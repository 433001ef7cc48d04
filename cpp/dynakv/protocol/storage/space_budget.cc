#include "dynakv/protocol/storage/space_budget.h"

#include <algorithm>

#include "dynakv/base/check.h"

namespace dynakv {
namespace {

/// Each new byte is in the WAL and in a table for a while.
constexpr std::uint64_t kCopiesOfNewBytes = 2;
constexpr std::uint64_t kBallastShare = 20;

std::uint64_t excess(std::uint64_t bytes, std::uint64_t over) {
  return bytes - std::min(bytes, over);
}

}  // namespace

SpaceBudget::SpaceBudget(std::uint64_t free_bytes, std::uint64_t reserve_bytes_min,
                         const SpaceDemand& demand)
    : free_bytes_(free_bytes),
      slack_bytes_(demand.slack_bytes),
      floor_bytes_(demand.margin_bytes + demand.unflushed_bytes),
      needed_bytes_(floor_bytes_ + demand.compaction_bytes),
      reserve_bytes_(std::max(reserve_bytes_min, needed_bytes_ + slack_bytes_) +
                     demand.missing_ballast_bytes) {}

std::uint64_t SpaceBudget::headroom_bytes() const { return excess(free_bytes_, reserve_bytes_); }

bool SpaceBudget::is_full(std::uint64_t new_bytes) const {
  return free_bytes_ < reserve_bytes_ + kCopiesOfNewBytes * new_bytes;
}

SpareSpace SpaceBudget::spare_space(std::uint64_t new_bytes) const {
  const std::uint64_t left = excess(free_bytes_, kCopiesOfNewBytes * new_bytes);
  const std::uint64_t last_resort = excess(left, floor_bytes_) / kCopiesOfNewBytes;
  const std::uint64_t headroom = excess(left, reserve_bytes_);
  const std::uint64_t percent = headroom >= reserve_bytes_ ? 100 : headroom * 100 / reserve_bytes_;
  return {std::min(excess(left, needed_bytes_), last_resort), last_resort,
          static_cast<std::uint32_t>(percent)};
}

std::uint64_t ballast_bytes_for(const SpaceDemand& demand, std::uint64_t table_bytes) {
  DYNAKV_CHECK(demand.margin_bytes > 0);
  const std::uint64_t work =
      demand.unflushed_bytes + std::min(demand.compaction_bytes, table_bytes / kBallastShare);
  // Whole margins, so that it is seldom resized.
  return (2 + work / demand.margin_bytes) * demand.margin_bytes;
}

}  // namespace dynakv
