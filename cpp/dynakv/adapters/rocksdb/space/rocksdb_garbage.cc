#include "dynakv/adapters/rocksdb/space/rocksdb_garbage.h"

#include <algorithm>
#include <cstdlib>

namespace dynakv {
namespace {

/// Of the live bytes. RocksDB's levels alone settle at about 11 %.
constexpr std::uint64_t kSettledGarbagePercent = 15;
constexpr std::uint64_t kBusyGarbagePercent = 50;
constexpr std::uint64_t kSettledGarbageBytesMin = std::uint64_t{2} << 20;
/// The thresholds are this many times lower when the disk is nearly full.
constexpr std::uint64_t kShortageFactor = 10;

}  // namespace

std::uint64_t RocksDbGarbage::note(const std::optional<Sample>& sample,
                                   std::uint64_t stored_bytes) {
  if (!sample) return 0;
  const auto live = static_cast<std::int64_t>(sample->live_bytes);
  const std::int64_t most =
      std::max<std::int64_t>(static_cast<std::int64_t>(stored_bytes) - live, 0);
  if (!last_) {
    last_ = sample;
    bytes_ = most;
    return 0;
  }
  const auto written = static_cast<std::int64_t>(sample->written_bytes - last_->written_bytes);
  const std::int64_t growth = live - static_cast<std::int64_t>(last_->live_bytes);
  last_ = sample;
  bytes_ = std::clamp<std::int64_t>(bytes_ + written - growth, 0, most);
  bytes_since_pass_ += written - growth;
  return static_cast<std::uint64_t>(std::abs(growth));
}

void RocksDbGarbage::note_pass_ended() {
  bytes_ = std::clamp<std::int64_t>(bytes_since_pass_, 0, bytes_);
}

bool RocksDbGarbage::is_worth_a_pass(const Circumstances& circumstances) const {
  if (!last_) return false;
  const std::uint64_t freed = bytes() - std::min(bytes(), circumstances.shared_bytes);
  if (circumstances.urgent_bytes != 0 && freed >= circumstances.urgent_bytes) return true;
  const std::uint64_t percent = last_->live_bytes / 100;
  const std::uint64_t threshold =
      circumstances.is_settled ? std::max(percent * kSettledGarbagePercent, kSettledGarbageBytesMin)
                               : percent * kBusyGarbagePercent + circumstances.usual_bytes;
  return freed >= threshold / (circumstances.is_short_of_space ? kShortageFactor : 1);
}

}  // namespace dynakv
