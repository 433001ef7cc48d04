// Stamps order everything that happens in a slot of a strong bucket.
//
//   stamp := 0:1 layout:20 round:23 counter:20
//
// The layout version and the round form a *ballot*, which at most one proposer obtains. That
// proposer counts its writes and proposals, so no stamp is used twice, even after a key was reaped.
// A stamp therefore also serves as a version and as a fencing token.
#pragma once

#include <cstdint>

#include "dynakv/base/types.h"

namespace dynakv::strong {

/// Zero precedes all others. A ballot is the stamp with the counter zero.
using Stamp = std::uint64_t;

inline constexpr int kCounterBits = 20;
inline constexpr int kLayoutShift = kCounterBits + 23;
/// The difference between consecutive ballots.
inline constexpr Stamp kBallotStep = Stamp{1} << kCounterBits;
/// The highest layout version under which strong buckets work.
inline constexpr std::uint64_t kStrongLayoutVersionMax = (std::uint64_t{1} << 20) - 1;

constexpr Stamp ballot_of(Stamp stamp) { return stamp & ~(kBallotStep - 1); }
constexpr std::uint64_t layout_of(Stamp stamp) { return stamp >> kLayoutShift; }
/// Precedes every ballot of this layout, and follows those of earlier ones.
inline Stamp start_of(LayoutVersion layout) { return to_number(layout) << kLayoutShift; }

}  // namespace dynakv::strong
