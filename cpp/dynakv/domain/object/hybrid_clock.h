// Hybrid logical time: calendar milliseconds with a logical counter behind them.
//
// Timestamps order values only in `lww` buckets and are shown to people; no other rule uses them
// (DESIGN I25). A write is stamped later than what it replaces, by a tick when the calendar is
// behind that. So no clock makes a key unwritable, and what one wrong clock did to one key concerns
// no other: there is no state that it could carry into the future.
// Source: Kulkarni et al., Logical Physical Clocks (2014), with each key as a clock of its own.
#pragma once

#include <compare>
#include <cstdint>

#include "dynakv/base/time.h"

namespace dynakv {

/// 48 bits of milliseconds since 1970, then 16 bits of logical counter. For a put, the counter
/// starts at the microsecond, so that writes in sequence are in order at any two coordinators.
struct HybridTime {
  std::uint64_t packed = 0;

  auto operator<=>(const HybridTime&) const = default;
  std::int64_t milliseconds() const { return static_cast<std::int64_t>(packed >> 16); }
  /// Half of all stamps are later than any wall's, so that a key's stamps never come to an end.
  static HybridTime from_wall(WallTime wall, std::uint64_t microseconds = 0);
};

/// The stamp of a write at `wall` that is to win over one with the stamp `newest`.
HybridTime stamp_after(WallTime wall, HybridTime newest);

}  // namespace dynakv
