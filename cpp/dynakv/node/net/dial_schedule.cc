#include "dynakv/node/net/dial_schedule.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace dynakv {

void DialSchedule::dial_after_pause(const NodeId& peer, Instant now) {
  const int doublings = std::min(failures_[peer]++, 5);
  const Duration pause =
      std::min(kRedialPauseFirst * (std::int64_t{1} << doublings), kRedialPauseMax);
  const Duration jitter{random_.between(0, pause.nanoseconds / 2)};
  redials_.set(peer, now + pause + jitter);
}

void DialSchedule::set_contacts(std::vector<std::string> addresses, Instant now) {
  if (contacts_ != addresses) contact_pause_ = kContactPause;
  contacts_ = std::move(addresses);
  dial_contacts_at_once(now);
}

void DialSchedule::dial_contacts_at_once(Instant now) {
  contact_at_ = contacts_.empty() ? Instant::far_future() : now;
}

std::vector<std::string> DialSchedule::take_due_contacts(Instant now) {
  if (now < contact_at_) return {};
  contact_at_ = now + contact_pause_;
  contact_pause_ = std::min(contact_pause_ * 2, kRedialPauseMax);
  return contacts_;
}

Instant DialSchedule::next_timer() const { return std::min(redials_.next(), contact_at_); }

}  // namespace dynakv
