#include "dynakv/protocol/requests/load_limit.h"

#include <algorithm>

namespace dynakv {

bool LoadLimit::has_room(Instant now, std::size_t in_flight) {
  waited_ = waited_ + (now - last_look_) * static_cast<std::int64_t>(in_flight);
  last_look_ = now;
  if (now - begun_ >= options_.request_time_max) adapt(now, in_flight);
  return in_flight < limit_;
}

void LoadLimit::adapt(Instant now, std::size_t in_flight) {
  const std::uint64_t ended = admitted_count_ - in_flight;
  const auto count = static_cast<std::int64_t>(ended - ended_before_);
  const Duration span = now - begun_;
  // The first span is the machine's uptime, so a multiple of it could overflow.
  const auto mean_in_flight = waited_.nanoseconds / std::max<std::int64_t>(span.nanoseconds, 1);
  const bool were_many = mean_in_flight >= static_cast<std::int64_t>(options_.in_flight_min);
  if (were_many && waited_ > options_.request_time_max * count) {
    // So many end within that time.
    const auto able =
        static_cast<std::size_t>(count * options_.request_time_max.nanoseconds / span.nanoseconds);
    limit_ = std::min(limit_, std::max(able, options_.in_flight_min));
  } else {
    limit_ = std::min(limit_ + limit_ / 4 + 1, options_.in_flight_max);
  }
  begun_ = now;
  waited_ = {};
  ended_before_ = ended;
}

}  // namespace dynakv
