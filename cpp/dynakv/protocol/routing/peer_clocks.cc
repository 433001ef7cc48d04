#include "dynakv/protocol/routing/peer_clocks.h"

#include <algorithm>
#include <cstdint>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/client/write_request.h"

namespace dynakv {
namespace {

/// One part in this many of each interval is given up for clock drift.
constexpr std::int64_t kDriftDivisor = 16;
/// Keeps sums of wall-clock readings in range, whatever a peer sends.
constexpr std::int64_t kWallReadingMax = std::int64_t{1} << 60;

}  // namespace

bool is_expired(const WriteRequest& request, Now now) {
  if (!request.has_deadline || canary(Canary::late_write_is_applied)) return false;
  // Unlike the cluster's time, the node's own wall clock shows at once that it was suspended.
  return now.steady - Instant{} >= request.deadline.steady ||
         now.own_wall() > request.deadline.wall;
}

Instant local_deadline(const ClockReading& deadline, Now now) {
  const Duration by_steady = deadline.steady - (now.steady - Instant{});
  // The wall clock counts whole milliseconds, and the deadline includes its last one.
  const std::int64_t wall_ms =
      std::min(deadline.wall.milliseconds, kWallReadingMax) - now.own_wall().milliseconds + 1;
  return now.steady + (wall_ms <= by_steady.milliseconds() ? milliseconds(wall_ms) : by_steady);
}

void PeerClocks::note(const NodeId& peer, const ClockReading& reading, Instant arrived) {
  const WallTime wall{std::clamp<std::int64_t>(reading.wall.milliseconds, 0, kWallReadingMax)};
  samples_[peer] = {{reading.steady, wall}, arrived};
}

ClockReading PeerClocks::deadline_at(const NodeId& peer, Instant deadline) const {
  const auto found = samples_.find(peer);
  if (found == samples_.end()) return {};
  const auto& [reading, arrived] = found->second;
  const Duration interval = deadline - arrived;
  const Duration certain = interval - interval / kDriftDivisor;
  return {reading.steady + certain, {reading.wall.milliseconds + certain.milliseconds()}};
}

}  // namespace dynakv
