// What the wall clocks of the connected members show, as gossip reports them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/routing/cluster_clock.h"

namespace dynakv {

class MemberClocks {
 public:
  /// A message that the member sent at `wall`, by its clock, has arrived.
  void note(Now now, const NodeId& member, WallTime wall) {
    // A faulty clock may show anything, and differences must not overflow.
    const std::int64_t shown = std::clamp<std::int64_t>(wall.milliseconds, 0, INT64_MAX / 2);
    const std::int64_t own = now.own_wall().milliseconds;
    readings_[member] = {now.steady, shown, std::max(own, shown) - std::min(own, shown)};
  }
  void forget(const NodeId& member) { readings_.erase(member); }

  /// The largest difference to this node's clock, including a message's delay.
  std::int64_t skew_ms() const {
    std::int64_t skew = 0;
    for (const auto& [member, reading] : readings_) skew = std::max(skew, reading.skew_ms);
    return skew;
  }

  /// The clock_offset() of each member, too low by the delay of its last message.
  std::vector<std::pair<NodeId, std::int64_t>> offsets() const {
    std::vector<std::pair<NodeId, std::int64_t>> offsets;
    offsets.reserve(readings_.size());
    for (const auto& [member, reading] : readings_) {
      offsets.emplace_back(member, clock_offset(reading.at, {reading.wall_ms}));
    }
    return offsets;
  }

  /// The earliest time that this node or a connected member shows. Nothing unless they are a
  /// majority of the `member_count` members.
  std::optional<WallTime> earliest(Now now, std::size_t member_count) const {
    if (2 * (readings_.size() + 1) <= member_count) return std::nullopt;
    // Wrong clocks count too, so that all members arrive at the same result.
    std::int64_t wall = std::min(now.wall, now.own_wall()).milliseconds;
    for (const auto& [member, reading] : readings_) {
      wall = std::min(wall, reading.wall_ms + (now.steady - reading.at).milliseconds());
    }
    return WallTime{wall};
  }

 private:
  struct Reading {
    Instant at;
    std::int64_t wall_ms = 0;
    std::int64_t skew_ms = 0;
  };
  std::map<NodeId, Reading> readings_;
};

}  // namespace dynakv
