// The cluster's time as one node knows it: the wall-clock time on which a majority of the members
// last agreed, continued on this node's steady clock.
//
// A clock is represented by its offset from this node's steady clock, in milliseconds. The offset
// of a correct clock is constant, so readings that were taken at different times can be compared.
//
// While the time is disputed, a write is also refused if its own `expires_at` lies between the
// earliest and the latest clock. A write to a `crdt` bucket then needs R owners, since it must know
// the key's deadline.
//
// Invariant 1: only a majority, or a member that reports its agreed time, changes the agreed time.
// Invariant 2: the delay of an answer never moves the agreed time. An answer bounds a clock from
// both sides, and counts for the value within those bounds that is closest to the present time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "dynakv/base/time.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// Clocks agree if they differ by at most this many milliseconds.
inline constexpr std::int64_t kClockToleranceMs = 1000;

inline std::int64_t clock_offset(Instant steady, WallTime wall) {
  return wall.milliseconds - (steady - Instant{}).milliseconds();
}
inline std::int64_t own_clock_offset(Now now) { return clock_offset(now.steady, now.own_wall()); }

/// The median of the offsets, if more than half of the `member_count` members agree with it.
std::optional<std::int64_t> majority_offset(std::vector<std::int64_t> offsets,
                                            std::size_t member_count);

/// A member showed `wall` at some time between `asked` and `arrived`.
struct ClockAnswer {
  Instant asked;
  Instant arrived;
  WallTime wall;
};

class ClusterClock {
 public:
  /// `now` with the cluster's time. That is the node's own if it agrees, or if none is known. While
  /// the time is disputed, it spans all clocks that are known.
  Now correct(Now now) const;
  /// No time was agreed, and a member's clock differs from this node's.
  bool is_disputed(Now now) const { return !agreed_ && correct(now).wall.uncertainty_ms != 0; }
  /// Nothing until a time was agreed or adopted.
  std::optional<std::int64_t> agreed_offset() const { return agreed_; }

  /// Continues a time that was agreed earlier.
  void adopt(std::int64_t offset) { agreed_ = offset; }
  /// The same with the time that a member reports. Does nothing if this node has an agreed time.
  void adopt_from_member(Now now, const ClockAnswer& answer);

  /// Discards all answers, because any clock may have been set since.
  void begin_poll() { answers_.clear(); }
  /// A `wall` of zero comes from a release that reports no time, and does not vote.
  void note_answer(const NodeId& member, const ClockAnswer& answer);
  bool has_answered(const NodeId& member) const { return answers_.contains(member); }
  std::size_t answer_count() const { return answers_.size(); }
  /// The clocks that vote. This node's is one of them if it is a member.
  std::vector<std::int64_t> votes(Now now, bool is_member) const;
  /// Adopts the time of a majority. Returns false if there is none.
  bool decide(Now now, bool is_member, std::size_t member_count);

 private:
  /// The offsets between which a clock is.
  struct Bounds {
    std::int64_t low = 0;
    std::int64_t high = 0;
  };

  static Bounds bounds_of(const ClockAnswer& answer);
  std::int64_t offset_of(Now now, const ClockAnswer& answer) const;

  std::optional<std::int64_t> agreed_;
  std::map<NodeId, ClockAnswer> answers_;
  /// Until a time is agreed: each member's last answer to any poll, and the extremes of these.
  std::map<NodeId, Bounds> known_;
  Bounds earliest_;
  Bounds latest_;
};

}  // namespace dynakv
