#include "dynakv/protocol/strong/proposer/slice_scheduler.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/check.h"

namespace dynakv::strong {

void SliceScheduler::note_suspended(const PartitionName& partition, std::size_t held_bytes,
                                    bool is_in_script) {
  auto at = std::ranges::find(queue_, partition, &Suspended::partition);
  if (at == queue_.end()) at = queue_.insert(at, Suspended{partition});
  if (is_in_script) ++at->script_slice_count;
  at->is_large = held_bytes > kLargeBytes || at->script_slice_count >= kScriptSliceCount;
}

void SliceScheduler::remove(const PartitionName& partition) {
  std::erase_if(queue_, [&](const Suspended& each) { return each.partition == partition; });
}

void SliceScheduler::arm(Instant now, Outbox& out) {
  if (!empty() && !std::exchange(is_armed_, true)) out.set_timer(kTimer, now);
}

void SliceScheduler::handle_timer() {
  is_armed_ = false;
  is_due_ = true;
}

std::optional<PartitionName> SliceScheduler::take_turn() {
  if (!std::exchange(is_due_, false) || empty()) return std::nullopt;
  const bool has_room = std::ranges::count_if(queue_, &Suspended::may_grow) < kLargeCount;
  const auto next = std::ranges::find_if(queue_, [has_room](const Suspended& each) {
    return !each.is_large || each.may_grow || has_room;
  });
  DYNAKV_CHECK(next != queue_.end());
  next->may_grow = next->may_grow || next->is_large;
  return std::rotate(next, next + 1, queue_.end())->partition;
}

}  // namespace dynakv::strong
