// The one place that asks the operating system for the time (DESIGN §3): a driver calls it at the
// start of each input and hands the answer on, so that nothing below ever reads a clock.
//
// Threads: any.
#pragma once

#include <cstdint>

#include "dynakv/base/time.h"

namespace dynakv {

/// The steady clock (since some origin, never set back, stands still while the machine sleeps) and
/// the calendar's (may jump; only timestamps of values use it).
Now system_now();
/// The wall clock at a finer resolution, since 1970.
std::int64_t system_wall_microseconds();

}  // namespace dynakv
