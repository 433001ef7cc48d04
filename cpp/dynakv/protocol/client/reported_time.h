// The cluster's time as a client knows it: what a node last reported, continued on the client's
// steady clock. The client's own wall clock is used only until a node has reported a time.
#pragma once

#include <cstdint>
#include <optional>

#include "dynakv/base/time.h"
#include "dynakv/protocol/routing/cluster_clock.h"

namespace dynakv {

class ReportedTime {
 public:
  /// Zero reports nothing.
  void note(Instant now, std::int64_t time_ms) {
    if (time_ms != 0) offset_ = clock_offset(now, {time_ms});
  }
  /// See clock_offset().
  std::int64_t offset(Now now) const { return offset_.value_or(own_clock_offset(now)); }
  WallTime at(Now now) const { return time_at(now.steady, offset(now)); }

  static WallTime time_at(Instant now, std::int64_t offset) {
    return {(now - Instant{}).milliseconds() + offset};
  }

 private:
  std::optional<std::int64_t> offset_;
};

}  // namespace dynakv
