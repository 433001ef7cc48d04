#include "dynakv/domain/layout/slot_targets.h"

#include <algorithm>

#include "dynakv/base/check.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/layout/shares.h"

namespace dynakv {

std::vector<SlotBounds> slot_bounds(const std::vector<Place>& places, std::size_t copies) {
  std::vector<SlotBounds> bounds;
  for (const std::uint64_t share : fair_shares(places, copies)) {
    // A share is up to one part too large, so that a whole number may stand for a bit less.
    const auto most = static_cast<std::uint32_t>((share + kPartsPerSlot - 1) / kPartsPerSlot);
    bounds.push_back({most - std::min(most, 1U), most});
  }
  return bounds;
}

std::vector<std::uint32_t> slot_targets(const std::vector<Place>& places, std::size_t copies,
                                        const std::vector<std::uint32_t>& held) {
  const std::vector<SlotBounds> bounds = slot_bounds(places, copies);
  const std::vector<std::size_t> zone_copies = zone_copies_max(places, copies);
  const std::size_t zone_least = copies >= zone_copies.size() ? kSlotCount : 0;
  std::vector<std::uint32_t> targets;
  std::vector<std::size_t> zone_sums(zone_copies.size());
  std::size_t sum = 0;
  const auto add = [&](std::size_t member, int slots) {
    targets[member] += static_cast<std::uint32_t>(slots);
    zone_sums[places[member].zone] += static_cast<std::size_t>(slots);
    sum += static_cast<std::size_t>(slots);
  };
  for (std::size_t member = 0; member < places.size(); ++member) {
    targets.push_back(0);
    add(member,
        static_cast<int>(std::clamp(held[member], bounds[member].least, bounds[member].most)));
  }
  // First each zone gets what it must have, then the rest goes where the zones have room.
  for (const bool is_whole : {false, true}) {
    for (std::size_t member = 0; member < places.size(); ++member) {
      const std::size_t zone = places[member].zone;
      const std::size_t zone_most = zone_copies[zone] * kSlotCount;
      const bool lacks = is_whole ? sum < copies * kSlotCount && zone_sums[zone] < zone_most
                                  : zone_sums[zone] < zone_least;
      const bool exceeds = is_whole ? sum > copies * kSlotCount && zone_sums[zone] > zone_least
                                    : zone_sums[zone] > zone_most;
      if (lacks && targets[member] < bounds[member].most) {
        add(member, 1);
      } else if (exceeds && targets[member] > bounds[member].least) {
        add(member, -1);
      }
    }
  }
  DYNAKV_CHECK(sum == copies * kSlotCount);
  return targets;
}

}  // namespace dynakv
