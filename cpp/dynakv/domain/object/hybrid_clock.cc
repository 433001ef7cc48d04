#include "dynakv/domain/object/hybrid_clock.h"

#include <algorithm>
#include <limits>

#include "dynakv/domain/canary.h"

namespace dynakv {
namespace {

constexpr std::int64_t kWallMsMax = (std::int64_t{1} << 47) - 1;

}  // namespace

HybridTime HybridTime::from_wall(WallTime wall, std::uint64_t microseconds) {
  const std::int64_t milliseconds = std::clamp<std::int64_t>(wall.milliseconds, 0, kWallMsMax);
  return {static_cast<std::uint64_t>(milliseconds) << 16 | microseconds << 6};
}

HybridTime stamp_after(WallTime wall, HybridTime newest) {
  const HybridTime by_wall = HybridTime::from_wall(wall);
  if (canary(DomainCanary::stamp_is_of_wall_only)) return by_wall;
  // Only a hostile stamp can be the last one.
  if (newest.packed == std::numeric_limits<std::uint64_t>::max()) return newest;
  return std::max(by_wall, HybridTime{newest.packed + 1});
}

}  // namespace dynakv
