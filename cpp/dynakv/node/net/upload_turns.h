// Lets the large requests of clients take turns. One that has no turn stays in its socket, where it
// costs the node neither memory nor time, so other requests wait for few large values.
//
// A turn lasts from the request's first bytes to its reply. The client that has recently sent least
// is next (start-time fair queueing). UploadWindow says how many have a turn together.
//
// Invariant 1: no request waits longer than kWaitMax, or kFrontendWaitMax.
// Invariant 2: a slow sender or a request that waits for a peer is no load. It holds its turn until
// the node has had kSpareLease of spare time, and for at most kLease.
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/adapters/transport.h"
#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/node/net/upload_window.h"

namespace dynakv {

/// A smaller request needs no turn.
inline constexpr std::size_t kLargeRequestBytes = 8U << 10;
/// The same in a front end, which often learns a request's size only at its end.
inline constexpr std::size_t kLargeFrontendRequestBytes = 256U << 10;

/// The state of a connection whose requests arrive one after the other, and have no IDs.
struct UploadProgress {
  /// Of the request that is arriving; any number that differs from the previous request's.
  std::uint64_t number = 0;
  /// What has arrived of it or is announced; zero between requests.
  std::size_t bytes = 0;
  /// Whether little more than that will follow.
  bool is_size_known = true;
  /// An earlier request has no reply yet.
  bool is_serving = false;
};

class UploadTurns {
 public:
  static constexpr Duration kLease = seconds(1);
  static constexpr Duration kSpareLease = milliseconds(80);
  /// Less than the time after which a native client gives up a connection that takes no bytes.
  static constexpr Duration kWaitMax = seconds(5);
  /// Redis and HTTP clients have no such limit. This is half the time that an HTTP body may take.
  static constexpr Duration kFrontendWaitMax = seconds(15);
  /// After such a wait, the request's client may have given up and written a newer value.
  static constexpr Duration kLongWait = milliseconds(500);
  /// A client is no bystander for this long after each KiB of its large requests, up to
  /// kSenderTime.
  static constexpr Duration kSenderTimePerKib = milliseconds(4);
  static constexpr Duration kSenderTime = seconds(10);

  /// Whether a request of this size must wait for memory.
  using MemoryCheck = std::function<bool(std::size_t bytes)>;

  explicit UploadTurns(Random random) : window_(random) {}
  /// For a front end, whose requests hold several copies of their values while they wait for peers.
  /// A request that `lacks_memory` gets a turn only when it is overdue.
  explicit UploadTurns(MemoryCheck lacks_memory)
      : wait_max_(kFrontendWaitMax), lacks_memory_(std::move(lacks_memory)) {}

  /// Returns whether the connection's next message must wait, and the connection be left unread,
  /// until take_granted() names it. `kept_bytes` of the message are buffered.
  bool must_wait(Instant now, ConnectionId connection, const FrameReader::Unfinished& message,
                 std::size_t kept_bytes);
  /// Replaces must_wait() and note_reply() in a front end, after each step of a connection. Its
  /// turn ends when it serves nothing, or when its next large request begins.
  bool follow(Instant now, ConnectionId connection, const UploadProgress& progress);
  /// Whether the request that is arriving has waited kLongWait. A front end's requests carry no
  /// deadline, so it drops such a request if the client has closed the connection.
  bool has_waited_long(ConnectionId connection) const { return long_waits_.contains(connection); }
  /// Of any reply to a client, except to a probe, while is_in_use().
  void note_reply(Instant now, ConnectionId connection, RequestId request);
  /// A peer's input has ended inside a message, of which `kept_bytes` have arrived.
  void note_peer_input(Instant now, std::size_t kept_bytes) {
    window_.note_peer_input(now, kept_bytes);
  }
  /// The node's loop has been idle for so long, and its disk was not behind.
  void note_spare_time(Duration time) { spare_time_ = spare_time_ + time; }
  void forget(ConnectionId connection);
  std::optional<ConnectionId> take_granted(Instant now);

  /// When take_granted() is due again, unless something else happens.
  Instant next_look() const {
    if (!has_waiting()) return Instant::far_future();
    const Instant usual = looked_at_ + kSpareLease / 4;
    return window_.pause_end() > looked_at_ ? std::min(usual, window_.pause_end()) : usual;
  }

  bool is_in_use() const { return !turns_.empty() || has_waiting(); }
  std::vector<ConnectionId> waiting() const;
  bool has_waiting() const { return !line_.empty(); }
  std::uint64_t delayed_count() const { return delayed_count_; }

 private:
  struct Sender {
    /// Its latest large request, and its latest one in parts, which others may pass.
    std::optional<RequestId> request;
    std::optional<RequestId> parts_request;
    std::size_t bytes = 0;
    /// What has come of its latest request in parts, which stands for the size of the next.
    std::size_t parts_bytes = 0;
    /// In bytes that each sender would have had by then, if all were served alike.
    std::uint64_t finish = 0;
    Instant waits_since;
    Instant is_bystander_from;
  };
  struct Turn {
    std::size_t bytes = 0;
    Instant granted_at;
    Duration spare_time_before;
  };
  using Turns = std::map<std::pair<ConnectionId, RequestId>, Turn>;

  Turns::iterator end_turn(Instant now, Turns::iterator turn);
  void note_if_bystander(Instant now, ConnectionId connection);
  bool has_room_for(Instant now, std::size_t bytes);
  std::size_t window_bytes(Instant now) const;
  void grant(Instant now, ConnectionId connection);

  Duration wait_max_ = kWaitMax;
  MemoryCheck lacks_memory_;
  UploadWindow window_{Random(0)};
  std::map<ConnectionId, Sender> senders_;
  /// By Sender::finish.
  std::set<std::pair<std::uint64_t, ConnectionId>> line_;
  /// The same by Sender::waits_since.
  std::set<std::pair<Instant, ConnectionId>> arrivals_;
  Turns turns_;
  std::size_t turn_bytes_ = 0;
  /// When the leases of all turns are checked again.
  Instant lease_check_at_;
  Duration lease_check_spare_time_;
  std::set<ConnectionId> long_waits_;
  std::uint64_t served_ = 0;
  std::uint64_t delayed_count_ = 0;
  Duration spare_time_;
  Instant looked_at_;
};

}  // namespace dynakv
