// How fast RocksDB's background threads write. Clients wait for syncs of the log, and those for the
// disk; so compactions are slow while clients use the node. But clients wait even longer when
// RocksDB stops their writes until it has caught up. So flushes are never slowed down, nor are
// compactions that fall behind what comes in.
//
// What a heavy load leaves behind is not urgent once little is written. Then compactions are
// gentle: they have a part of the rate.
//
// Threads: note_written() and note_busy() belong to one thread; the rest to any.
#pragma once

#include <rocksdb/rate_limiter.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "dynakv/base/time.h"

namespace dynakv {

class RocksDbPace final : public rocksdb::RateLimiter {
 public:
  /// With so many tables on level 0, compactions are behind: RocksDB slows writes down at 20.
  static constexpr int kYoungTablesMax = 14;
  /// Gentle compactions have this part of the rate. With half of it, the p99 of requests was still
  /// about twice that at rest.
  static constexpr int kGentleShare = 4;
  /// Little is written while that is less than this part of the rate. Gentle compactions keep up
  /// with it even if they write each byte 32 times.
  static constexpr std::int64_t kLittleShare = 32 * std::int64_t{kGentleShare};

  /// `rate`: bytes a second that compactions write while the node is busy.
  explicit RocksDbPace(std::int64_t rate);

  /// A step of so many bytes was written. It counts from the next note_busy() on.
  void note_written(std::size_t bytes) { written_bytes_ += bytes; }
  /// Only this call makes compactions gentle, so they do not become so while a write waits.
  void note_busy(Instant now, bool is_busy);
  /// No bound until the next note_busy().
  void release() { is_busy_ = false; }
  /// How many tables are on level 0.
  void note_young_tables(int count) { is_behind_ = count >= kYoungTablesMax; }
  bool is_gentle() const { return is_busy_ && is_little_written_; }

  // RocksDB calls these.
  void SetBytesPerSecond(std::int64_t rate) override { bound_->SetBytesPerSecond(rate); }
  std::int64_t GetBytesPerSecond() const override { return bound_->GetBytesPerSecond(); }
  using rocksdb::RateLimiter::Request;
  void Request(std::int64_t bytes, rocksdb::Env::IOPriority priority,
               rocksdb::Statistics* statistics) override;
  std::int64_t GetSingleBurstBytes() const override { return bound_->GetSingleBurstBytes(); }
  std::int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority priority) const override {
    return bound_->GetTotalBytesThrough(priority);
  }
  std::int64_t GetTotalRequests(rocksdb::Env::IOPriority priority) const override {
    return bound_->GetTotalRequests(priority);
  }

 private:
  std::unique_ptr<rocksdb::RateLimiter> bound_;
  /// Since the last note_busy().
  std::size_t written_bytes_ = 0;
  /// When the recent steps would all be written, had they come at the rate that is still little.
  Instant caught_up_at_;
  std::atomic<bool> is_busy_{true};
  std::atomic<bool> is_behind_{false};
  std::atomic<bool> is_little_written_{false};
};

}  // namespace dynakv
