#include "dynakv/protocol/strong/execution/lock_timers.h"

#include <algorithm>

#include "dynakv/protocol/config/canary.h"

namespace dynakv::strong {
namespace {

constexpr Duration kLockChoreInterval = seconds(1);

}  // namespace

void LockTimers::start(const PartitionName& partition, const Lock& lock, Instant end) {
  if (timers_.size() >= kCountMax || canary(Canary::lock_outlasts_dispute)) return;
  const Key key{partition, lock.token, lock.expires_at_ms};
  Timer& timer = timers_[key];
  due_.erase({timer.due, key});
  timer.due = timer.end = std::max(timer.end, end);
  due_.emplace(timer.due, key);
}

std::int64_t LockTimers::time_left_ms(const PartitionName& partition, const Lock& lock,
                                      Now now) const {
  if (lock.token == 0) return 0;
  std::int64_t left_ms = lock.expires_at_ms - now.wall.milliseconds;
  if (!timers_.empty()) {
    if (const auto at = timers_.find({partition, lock.token, lock.expires_at_ms});
        at != timers_.end()) {
      const Duration rounding = milliseconds(1) - Duration{1};
      left_ms = std::min(left_ms, (at->second.end - now.steady + rounding).milliseconds());
    }
  }
  return std::max<std::int64_t>(left_ms, 0);
}

void LockTimers::drop_obsolete(const PartitionName& partition, const Lock& lock, Instant now) {
  if (timers_.empty()) return;
  const Key present{partition, lock.token, lock.expires_at_ms};
  auto at = timers_.lower_bound({partition, 0, INT64_MIN});
  while (at != timers_.end() && std::get<PartitionName>(at->first) == partition) {
    // Before its end, a timer may be that of a proposal that is not decided yet.
    if (at->first == present || now < at->second.end) {
      ++at;
      continue;
    }
    due_.erase({at->second.due, at->first});
    at = timers_.erase(at);
  }
}

std::vector<PartitionName> LockTimers::take_due(Instant now, std::size_t count_max) {
  std::vector<PartitionName> partitions;
  while (next_due() <= now && partitions.size() < count_max) {
    auto entry = due_.extract(due_.begin());
    auto& [due, key] = entry.value();
    timers_.at(key).due = due = now + kLockChoreInterval;
    partitions.push_back(std::get<PartitionName>(key));
    due_.insert(std::move(entry));
  }
  return partitions;
}

}  // namespace dynakv::strong
