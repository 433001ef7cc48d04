// How old hints are, by a clock that nobody can set (I25): it counts the time for which this node
// has run, through all of its starts. While the node is down no time passes.
#pragma once

#include <cstdint>
#include <iterator>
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

/// When the hints of one owner were accepted. The first minute is counted by the second, and later
/// intervals grow, so that three hours need about 1,200 of them.
class HintAges {
 public:
  /// REQUIRES: after any remove(), the times do not decrease.
  void add(Duration accepted) {
    const std::int64_t second = second_of(accepted);
    const auto next = counts_.upper_bound(second);
    const bool fits =
        next != counts_.begin() && second - std::prev(next)->first <= std::ssize(counts_) / 64;
    ++(fits ? std::prev(next)->second : counts_[second]);
  }
  /// REQUIRES: it was added.
  void remove(Duration accepted) {
    auto at = counts_.upper_bound(second_of(accepted));
    if (at != counts_.begin()) --at;
    if (--at->second == 0) counts_.erase(at);
  }
  /// How old the oldest hint is that there is now.
  Duration oldest(Duration now) const {
    return counts_.empty() ? Duration{} : now - seconds(counts_.begin()->first);
  }

 private:
  static std::int64_t second_of(Duration time) { return time.milliseconds() / 1000; }

  /// By the first second of each interval.
  std::map<std::int64_t, std::uint64_t> counts_;
};

}  // namespace dynakv
