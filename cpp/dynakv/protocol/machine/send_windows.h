// The data that each peer has not acknowledged yet. It says whether the link has room for more, and
// tells a message that is still in the link's queue from one that was lost.
//
// It relies on the tracked messages to one peer being answered roughly in order.
#pragma once

#include <cstddef>
#include <map>

#include "dynakv/protocol/machine/congestion_window.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/routing/reachability.h"

namespace dynakv {

class SendWindows {
 public:
  /// A message stops counting after this time without progress.
  static constexpr Duration kLostAfter = seconds(5);

  /// No window exceeds `bytes_max`, and all together do not exceed kFullWindowsMax times that.
  SendWindows(const Reachability& peers, std::size_t bytes_max)
      : peers_(peers), bytes_max_(bytes_max) {}

  /// One more message may be sent, however large it is.
  bool has_room(Instant now, const NodeId& peer);
  void note_sent(Instant now, const Origin& message, std::size_t bytes);
  /// Ignores an answer to a message that is not tracked.
  void note_answered(Instant now, const Origin& message) {
    if (bytes_ != 0) take_answer(now, message);
  }
  /// The connection has ended, and with it all that was in flight.
  void forget(const NodeId& peer);

  /// The message is unanswered, but the link has made progress towards it within `timeout`, or
  /// within twice its recent delay.
  bool is_in_transit(Instant now, const Origin& message, Duration timeout) const;
  /// Zero if it is not known.
  Duration round_trip(const NodeId& peer) const;
  /// The age of the oldest message in transit; zero if there is none.
  Duration oldest_age(Instant now, const NodeId& peer, Duration timeout = kLostAfter) const;

 private:
  static constexpr std::size_t kFullWindowsMax = 8;

  struct Sent {
    Instant at;
    std::size_t bytes = 0;
  };
  struct Link {
    CongestionWindow window;
    std::map<RequestId, Sent> sent;
    std::size_t bytes = 0;
    Instant answered_at;
    /// When the newest of the answered messages was sent.
    Instant reached;
  };
  using Links = std::map<NodeId, Link>;

  void take_answer(Instant now, const Origin& message);
  bool is_in_transit(Instant now, const Links::value_type& to, const Sent& sent,
                     Duration timeout) const;
  void drop_lost(Instant now);

  const Reachability& peers_;
  std::size_t bytes_max_;
  Links links_;
  std::size_t bytes_ = 0;
  Instant next_sweep_;
};

}  // namespace dynakv
