// The time of a turn of the loop. It is read when it is first needed, and again only after
// something may have taken long.
#pragma once

#include <optional>
#include <utility>

#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/base/time.h"

namespace dynakv {

class TurnClock {
 public:
  Now now() {
    if (!now_) read();
    return *now_;
  }
  void expire() { now_.reset(); }

  /// The loop waits for input from now on, until the time is next needed.
  void begin_wait() {
    expire();
    waits_since_ = system_now().steady;
  }
  /// The total of the waits since the last call.
  Duration take_idle() { return std::exchange(idle_, {}); }

 private:
  /// Shorter waits are the system calls that fetch input.
  static constexpr Duration kWaitMin = microseconds(100);

  void read() {
    now_ = system_now();
    const Duration waited = now_->steady - waits_since_.value_or(now_->steady);
    if (waited >= kWaitMin) idle_ = idle_ + waited;
    waits_since_.reset();
  }

  std::optional<Now> now_;
  std::optional<Instant> waits_since_;
  Duration idle_;
};

}  // namespace dynakv
