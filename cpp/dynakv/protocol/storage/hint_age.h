// How old hints are, by a clock that nobody can set (I25): it counts the time for which this node
// has run, through all of its starts. While the node is down no time passes.
#pragma once

#include <cstdint>
#include <map>

#include "dynakv/base/time.h"

namespace dynakv {

class HintClock {
 public:
  /// A start, at a time up to which the node is known to have run before.
  void start(Instant now, Duration run_before) {
    started_at_ = now;
    run_before_ = run_before;
  }
  Duration read(Instant now) const { return run_before_ + (now - started_at_); }

 private:
  Instant started_at_;
  Duration run_before_;
};

/// When the hints of one owner were accepted: to the minute, so that it stays small.
class HintAges {
 public:
  void add(Duration accepted) { ++minutes_[minute_of(accepted)]; }
  /// REQUIRES: it was added.
  void remove(Duration accepted) {
    const auto at = minutes_.find(minute_of(accepted));
    if (--at->second == 0) minutes_.erase(at);
  }
  /// How old the oldest hint is that there is now.
  Duration oldest(Duration now) const {
    return minutes_.empty() ? Duration{} : now - kMinute * minutes_.begin()->first;
  }

 private:
  static constexpr Duration kMinute = seconds(60);
  static std::int64_t minute_of(Duration time) { return time.nanoseconds / kMinute.nanoseconds; }

  std::map<std::int64_t, std::uint64_t> minutes_;
};

}  // namespace dynakv
