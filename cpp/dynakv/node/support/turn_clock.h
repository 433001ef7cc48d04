// The time of a turn of the loop. It is read when it is first needed, and again only after
// something may have taken long.
#pragma once

#include <optional>

#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/base/time.h"

namespace dynakv {

class TurnClock {
 public:
  Now now() {
    if (!now_) now_ = system_now();
    return *now_;
  }
  void expire() { now_.reset(); }

 private:
  std::optional<Now> now_;
};

}  // namespace dynakv
