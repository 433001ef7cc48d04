// The messages by which clients and nodes tell a sick node from a busy one (NodeHealth).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/object/dot.h"
#include "dynakv/domain/object/write_id.h"
#include "dynakv/protocol/messages/membership/clock_reading.h"
#include "dynakv/protocol/messages/membership/symptom.h"

namespace dynakv {

/// More than a jumbo frame.
inline constexpr std::size_t kProbePaddingBytes = 10'000;

/// It travels in a StatusRequest.
struct HealthProbe {
  /// By the sender's steady clock.
  Duration sent_at;
  /// Unless nil, a node that the receiver should probe as well, or the receiver itself.
  NodeId suspect;
  /// Tests whether large packets pass.
  Bytes padding;
};

/// The answer to a probe. It does not wait for the sender's disk.
struct HealthReport {
  /// These two are those of the probe.
  Duration sent_at;
  Bytes padding;
  ClockReading clock;
  Symptom symptom = Symptom::none;
  /// The duration of its recent syncs; zero if there are none.
  Duration sync_time;
  /// Clients' requests that are pending there.
  std::uint32_t request_count = 0;
  /// The peers that do not answer it.
  std::vector<NodeId> unresponsive;
  /// Its requests may be waiting for data that is crossing a link to another datacenter.
  bool awaits_transfer = false;
  /// One more than LoadLimit::arrival_rate().
  std::uint32_t arrival_rate = 0;
};

/// A message is arriving slowly, and others may be queued behind it. The receiver's driver tells
/// both ends of the connection, at most once in each interval.
struct TransferNotice {
  static constexpr Duration kFirstAfter = milliseconds(10);
  static constexpr Duration kInterval = milliseconds(100);

  /// Sent by a node instead: its writes are slow to reach another datacenter.
  bool is_backlog = false;
};

/// A coordinator has stored a write that is overdue, or has a long deadline. If its client moves
/// the write to another node, that attempt adopts or supersedes this one. The reply still follows.
struct WriteNotice {
  RequestId request{};
  StoredAttempt stored;
};

}  // namespace dynakv
