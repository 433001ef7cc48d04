#include "dynakv/protocol/strong/proposer/slice_scheduler.h"

#include <algorithm>
#include <utility>

namespace dynakv::strong {

void SliceScheduler::note_suspended(const PartitionName& partition) {
  if (std::ranges::count(queue_, partition) == 0) queue_.push_back(partition);
}

void SliceScheduler::remove(const PartitionName& partition) { std::erase(queue_, partition); }

void SliceScheduler::arm(Instant now, Outbox& out) {
  if (!empty() && !std::exchange(is_armed_, true)) out.set_timer(kTimer, now);
}

void SliceScheduler::handle_timer() {
  is_armed_ = false;
  is_due_ = true;
}

std::optional<PartitionName> SliceScheduler::take_turn() {
  if (!std::exchange(is_due_, false) || empty()) return std::nullopt;
  constexpr std::ptrdiff_t kConcurrentCount = 4;
  const auto end = queue_.begin() + std::min(std::ssize(queue_), kConcurrentCount);
  return *std::rotate(queue_.begin(), queue_.begin() + 1, end);
}

}  // namespace dynakv::strong
