#include "dynakv/node/support/log_throttle.h"

#include <utility>

namespace dynakv {

std::optional<std::string> LogThrottle::admit(Instant now, const std::string& topic,
                                              std::string line) {
  const auto has_place = [&] { return topics_.size() < kTopicCountMax || topics_.contains(topic); };
  if (!has_place()) {
    std::erase_if(topics_, [now](const auto& each) { return each.second.quiet_until <= now; });
  }
  Topic& state = topics_.try_emplace(has_place() ? topic : "", Topic{now}).first->second;
  if (now < state.quiet_until) {
    ++state.suppressed;
    return std::nullopt;
  }
  state.quiet_until = now + kInterval;
  if (const std::uint64_t count = std::exchange(state.suppressed, 0); count > 0) {
    line += " (" + std::to_string(count) + " similar lines suppressed)";
  }
  return line;
}

}  // namespace dynakv
