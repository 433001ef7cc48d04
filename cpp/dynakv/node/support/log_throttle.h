// Limits log lines that outside events can trigger at any rate, such as failed handshakes.
//
// Each topic is logged at most once per interval. The number of topics is bounded too; further ones
// share a single topic.
//
// Threads: one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "dynakv/base/time.h"

namespace dynakv {

class LogThrottle {
 public:
  static constexpr Duration kInterval = seconds(60);
  static constexpr std::size_t kTopicCountMax = 32;

  /// The line to log, with the number of lines of its topic that were suppressed before it; nothing
  /// if it is to be suppressed.
  std::optional<std::string> admit(Instant now, const std::string& topic, std::string line);

 private:
  struct Topic {
    Instant quiet_until;
    std::uint64_t suppressed = 0;
  };
  std::map<std::string, Topic> topics_;
};

}  // namespace dynakv
