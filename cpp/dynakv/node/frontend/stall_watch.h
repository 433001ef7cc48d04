// Detects that the node's loop has stalled, as in a paused process, and tells which input may have
// waited meanwhile. The client of such input may have given up and written elsewhere since.
//
// After a stall, the loop *catches up*: it reads until its sockets and accept queues are empty.
// All input that is pending until then counts as having waited through the stall.
//
// The front ends hold pending input for 200 ms and keep reading, because a close arrives behind the
// data. The HTTP API also refuses writes whose `timeout` has passed since the stall began, because
// a proxy may keep its connection open.
//
// Threads: the node's.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>

#include "dynakv/base/time.h"

namespace dynakv {

inline constexpr Duration kStallTime = seconds(1);
/// The loop wakes at least this often, so that a wait for input is not taken for a stall.
inline constexpr Duration kStallCheckInterval = milliseconds(100);
/// A close arrives only after the data that did not fit into the socket's buffer.
inline constexpr Duration kStallHoldTime = milliseconds(200);
/// An overloaded loop may never empty its sockets.
inline constexpr Duration kCatchUpTimeMax = seconds(1);
/// A read of this size is a part of a backlog, and not the next request of a live client.
inline constexpr std::size_t kBacklogReadBytes = 1024;

struct Stall {
  Instant began;
  /// Pending input does not run before this time, which reveals the clients that have closed.
  Instant held_until;

  /// The end of a connection's hold after a further read. A backlog that is still arriving may end
  /// in a close, so it prolongs the hold, by kCatchUpTimeMax at most.
  Instant held_until_after(Instant now, std::size_t read_bytes) const {
    if (read_bytes < kBacklogReadBytes) return held_until;
    return std::clamp(now + kStallHoldTime, held_until, held_until + kCatchUpTimeMax);
  }
};

class StallWatch {
 public:
  /// Call before input is run. Returns the stall for as long as the loop is catching up.
  std::optional<Stall> check(Instant now);
  /// `has_drained`: the turn has handled all events that were ready.
  void end_turn(bool has_drained);
  /// The loop must wake by this time.
  Instant next_timer() const;

 private:
  std::optional<Instant> checked_at_;
  /// Set while the loop is catching up.
  std::optional<Instant> began_;
  Instant resumed_at_;
  int drains_left_ = 0;
  bool is_turn_interrupted_ = false;
};

}  // namespace dynakv
