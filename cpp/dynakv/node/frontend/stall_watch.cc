#include "dynakv/node/frontend/stall_watch.h"

#include <utility>

namespace dynakv {

std::optional<Stall> StallWatch::check(Instant now) {
  const Instant last = std::exchange(checked_at_, now).value_or(now);
  if (now - last >= kStallTime) {
    began_ = began_.value_or(last);
    resumed_at_ = now;
    // One turn reads a connection's data, and the next one its end.
    drains_left_ = 2;
    is_turn_interrupted_ = true;
  }
  if (!began_) return std::nullopt;
  return Stall{*began_, now + kStallHoldTime};
}

void StallWatch::end_turn(bool has_drained) {
  // That turn may have read its input before the stall.
  if (std::exchange(is_turn_interrupted_, false) || !began_) return;
  if (has_drained) --drains_left_;
  const bool is_overdue = checked_at_ >= resumed_at_ + kCatchUpTimeMax;
  if (drains_left_ == 0 || is_overdue) began_.reset();
}

Instant StallWatch::next_timer() const {
  if (!checked_at_) return Instant::far_future();
  return began_ ? *checked_at_ : *checked_at_ + kStallCheckInterval;
}

}  // namespace dynakv
