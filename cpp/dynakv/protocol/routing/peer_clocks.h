// States deadlines in the clocks of the node that must observe them.
//
// A relative timeout restarts when the receiver reads the request, so it does not bound the time
// spent in a network queue or in the socket of a paused process. An absolute deadline in the
// sender's clock would require synchronized clocks. Instead, the sender extrapolates from a reading
// of the receiver's clocks. The reading was taken before it arrived, so the result is a lower
// bound: the deadline passes at the receiver no later than at the sender.
//
// A deadline that is too early costs one round trip: the receiver answers with a new reading, and
// the sender tries again. That is also how the first reading of a connection is obtained.
//
// Assumption: a receiver's clock is at most 1/16 slower than its sender's.
#pragma once

#include <map>

#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/membership/clock_reading.h"
#include "dynakv/protocol/messages/message_table.h"

namespace dynakv {

/// Whether the request carries a deadline that has passed by either clock of this node.
bool is_expired(const WriteRequest& request, Now now);

/// A deadline in this node's clocks as a point on its steady clock. REQUIRES: it has not passed.
Instant local_deadline(const ClockReading& deadline, Now now);

class PeerClocks {
 public:
  /// REQUIRES: `arrived` is not earlier than the arrival of the reading.
  void note(const NodeId& peer, const ClockReading& reading, Instant arrived);
  /// Call when the connection ends: the next process may have another clock.
  void forget(const NodeId& peer) { samples_.erase(peer); }

  /// `deadline` in the peer's clocks. Without a reading of them, one that has already passed.
  ClockReading deadline_at(const NodeId& peer, Instant deadline) const;

 private:
  struct Sample {
    ClockReading reading;
    Instant arrived;
  };

  std::map<NodeId, Sample> samples_;
};

}  // namespace dynakv
