// One direction of the link between two datacenters. Its connections share the bandwidth equally,
// as those of TCP do. On each of them, other messages pass bulk data, as they do in Links.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "dynakv/sim/cluster/event_queue.h"

namespace dynakv {

class SharedLink {
 public:
  /// The hosts of a sender and a receiver.
  using Connection = std::pair<int, int>;
  struct Frame {
    std::size_t bytes = 0;
    bool is_bulk = false;
    /// Called when its last byte is on its way.
    std::function<void()> on_sent;
  };

  /// `on_transfer` is called at the times of TransferNotice. REQUIRES: the rate stays positive.
  SharedLink(EventQueue& events, const std::int64_t& bytes_per_second,
             std::function<void(Connection)> on_transfer)
      : events_(events),
        bytes_per_second_(bytes_per_second),
        on_transfer_(std::move(on_transfer)) {}

  void send(Connection connection, Frame frame);
  /// Drops the frames that wait on the connection.
  void reset(Connection connection) { queues_.erase(connection); }
  std::size_t queued_bytes() const;

 private:
  struct Queue {
    std::deque<Frame> urgent;
    std::deque<Frame> bulk;
    Instant notice_at = Instant::far_future();
  };

  /// Gives the next connection its turn.
  void transmit();

  EventQueue& events_;
  const std::int64_t& bytes_per_second_;
  std::function<void(Connection)> on_transfer_;
  /// None is empty.
  std::map<Connection, Queue> queues_;
  Connection last_served_;
  bool is_busy_ = false;
};

}  // namespace dynakv
