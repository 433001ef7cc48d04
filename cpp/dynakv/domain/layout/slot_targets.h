// Slot targets: how many slots each member is to own in the next assignment.
//
// A fair share (shares.h) is no whole number. Rounded up or down it is less than a slot away, and
// which of the two decides how much moves: a member keeps what it has where it can.
//
// Invariants: 1. targets add up to `copies` of all slots; 2. each is a fair share rounded up or
// down; 3. the members of a zone get no more, and no fewer, than the rule for zones lets them hold;
// 4. of all such numbers, these need the fewest new copies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/domain/layout/claims.h"

namespace dynakv {

/// The two numbers of slots nearest to a fair share.
struct SlotBounds {
  std::uint32_t least = 0;
  std::uint32_t most = 0;
};

/// For each member the bounds of what it is to own. REQUIRES: copies <= places.size().
std::vector<SlotBounds> slot_bounds(const std::vector<Place>& places, std::size_t copies);

/// For each member what it is to own, when it owns `held` slots now.
/// REQUIRES: 0 < copies <= places.size().
std::vector<std::uint32_t> slot_targets(const std::vector<Place>& places, std::size_t copies,
                                        const std::vector<std::uint32_t>& held);

}  // namespace dynakv
