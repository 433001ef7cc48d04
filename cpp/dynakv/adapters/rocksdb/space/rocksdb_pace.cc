#include "dynakv/adapters/rocksdb/space/rocksdb_pace.h"

#include <algorithm>

namespace dynakv {
namespace {

/// So often that syncs of the log come in between.
constexpr std::int64_t kSliceMicroseconds = 2000;
/// What is little for this long may come at once. And so long after a heavy load, it is over.
constexpr Duration kMemory = seconds(1);

}  // namespace

RocksDbPace::RocksDbPace(std::int64_t rate)
    : bound_(rocksdb::NewGenericRateLimiter(rate, kSliceMicroseconds)) {}

void RocksDbPace::note_busy(Instant now, bool is_busy) {
  const auto bytes = static_cast<std::int64_t>(written_bytes_);
  written_bytes_ = 0;
  const Duration needed = microseconds(bytes * kLittleShare * 1'000'000 / GetBytesPerSecond());
  caught_up_at_ = std::min(std::max(caught_up_at_, now - kMemory) + needed, now + kMemory);
  is_little_written_ = caught_up_at_ <= now;
  is_busy_ = is_busy;
}

void RocksDbPace::Request(std::int64_t bytes, rocksdb::Env::IOPriority priority,
                          rocksdb::Statistics* statistics) {
  // RocksDB asks with the lowest priority for a compaction that no write waits for.
  if (priority != rocksdb::Env::IO_LOW || !is_busy_) return;
  const int times = is_little_written_ ? kGentleShare : is_behind_ ? 0 : 1;
  for (int i = 0; i < times; ++i) bound_->Request(bytes, priority, statistics);
}

}  // namespace dynakv
