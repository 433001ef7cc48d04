// The ends of locks on the steady clock, for those that this proposer has granted or renewed while
// the time was disputed. Their stored deadlines are by the latest clock, and may be hours late.
//
// A lock is identified by its token and its stored deadline, so a timer never ends a renewal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "dynakv/base/time.h"
#include "dynakv/domain/strong/head.h"
#include "dynakv/domain/strong/partition_name.h"

namespace dynakv::strong {

class LockTimers {
 public:
  /// Further locks end at their stored deadlines.
  static constexpr std::size_t kCountMax = 65'536;

  void start(const PartitionName& partition, const Lock& lock, Instant end);
  /// Zero if the lock is free or has expired.
  std::int64_t time_left_ms(const PartitionName& partition, const Lock& lock, Now now) const;
  /// The partition has this lock, so the timers of its other locks are dropped once they have
  /// ended.
  void drop_obsolete(const PartitionName& partition, const Lock& lock, Instant now);

  /// The partitions whose locks need a proposal to end, since another owner may have become their
  /// proposer. Each is returned again after a second, until its timer is dropped.
  std::vector<PartitionName> take_due(Instant now, std::size_t count_max);
  Instant next_due() const { return due_.empty() ? Instant::far_future() : due_.begin()->first; }

 private:
  /// The partition, the token and the stored deadline.
  using Key = std::tuple<PartitionName, Stamp, std::int64_t>;
  struct Timer {
    Instant end;
    Instant due;
  };

  std::map<Key, Timer> timers_;
  std::set<std::pair<Instant, Key>> due_;
};

}  // namespace dynakv::strong
