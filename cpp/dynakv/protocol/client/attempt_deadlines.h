// Gives each attempt of a write a short deadline in its receiver's clock. Once that has passed, the
// write may move to another node, because the first one will not apply it when it wakes up (I28).
//
// A deadline that is too short wastes the attempt, so it allows for the node's round trip, for
// the bytes that are queued for it, and for the duration of recent writes. A short deadline also
// needs a recent reading of the clock.
//
// A deadline that takes the whole timeout leaves no time to move. So before a write joins a queue
// that is far longer than any measured one, a probe with a sixteenth of its size measures the link.
//
// A coordinator tells the client what it has stored of a write that is overdue or has a distant
// deadline, which ends that deadline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "dynakv/base/flat_map.h"
#include "dynakv/protocol/client/pending_operation.h"
#include "dynakv/protocol/routing/peer_clocks.h"

namespace dynakv {

class AttemptDeadlines {
 public:
  /// `base` is the time for a small write to a nearby node.
  explicit AttemptDeadlines(Duration base) : base_(base) {}

  void handle_peer_up(const Hello& hello);
  /// The node is this process, so its clock is known.
  void set_local(const NodeId& node);
  void handle_peer_down(const NodeId& node);

  /// Sets `may_move`, `deadline` and `asks_clock` of the new attempt.
  /// `queued_bytes` are the values in flight to that node. REQUIRES: it is a write, and not strong.
  void prepare(Now now, PendingOperation& pending, std::size_t queued_bytes, Outbox& out);
  /// Sends the attempt's probe. REQUIRES: it has `asks_clock`.
  void send_probe(Instant now, PendingOperation& pending, Outbox& out);
  /// The answer to that probe has come.
  void note_probed(Instant now, const PendingOperation& pending);
  /// A large strong write asks for a missing clock reading first, or it would be sent twice.
  void prepare_strong(Instant now, PendingOperation& pending);
  void note_clock(Instant now, const NodeId& node, const ClockReading& clock);
  void note_report(Instant now, const NodeId& node, const HealthReport& report);
  void note_acknowledged(Instant now, const PendingOperation& pending) {
    if (pending.attempt.queued_kib != 0) return note_transfer(now, pending);
    if (!pending.is_strong) write_time_ = (write_time_ * 3 + (now - pending.attempt.sent_at)) / 4;
  }

  const PeerClocks& clocks() const { return clocks_; }

 private:
  /// A connected node.
  struct Node {
    /// When the last reading of its clock arrived, and when the next one is requested.
    std::optional<Instant> read_at;
    Instant refresh_at;
    Duration round_trip;
    /// As measured by a probe, or by a write with a long queue or a large value.
    std::optional<Duration> time_per_kib;
    std::uint32_t measured_kib = 0;
    bool is_measured_by_write = false;
    /// The padding that was sent since the last answer to a probe.
    std::size_t probe_bytes = 0;
    bool is_local = false;
  };

  /// The time for the transfer of the attempt, when `spare` would leave time for a second one.
  static Duration transfer_time(const Node& node, std::uint32_t queued_kib, Duration spare);
  void refresh_clock(Instant now, const NodeId& id, Node& node, Outbox& out) const;
  void note_transfer(Instant now, const PendingOperation& pending);

  Duration base_;
  /// The moving average of the successful attempts of small writes.
  Duration write_time_;
  PeerClocks clocks_;
  FlatMap<NodeId, Node> nodes_;
};

}  // namespace dynakv
