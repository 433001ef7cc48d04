// Decides when a watcher must read its key again. A watcher alternates between an ordinary get and
// wait(); the table registers the key at its owners, and ends the wait.
//
// Invariant 1: each confirmation of a registration, and each loss of an owner's connection, is
// followed by the end of a wait. A read therefore begins after each owner's last change.
// Invariant 2: a wait has a polling timer unless all owners have confirmed. Invariant 3: requests
// are sent only for a watcher that waits, so a slow one causes no traffic.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "dynakv/protocol/client/layout_tracker.h"
#include "dynakv/protocol/machine/outbox.h"

namespace dynakv {

/// Chosen by the application, below 2^63.
enum class WatchId : std::uint64_t {};

/// While only a minority of the owners is missing, the polling interval doubles up to this.
inline constexpr Duration kWatchBackoffMax = seconds(30);

struct WatchWait {
  WatchId watch{};
  /// The keyspace and key, as in a get.
  Bytes bucket;
  Bytes key;
  /// The polling interval while owners have not confirmed.
  Duration interval;
  /// The wait ends after this time in any case. Zero: no limit.
  Duration timeout;
  /// It waits for any entry in the bucket's journals, at all members.
  bool is_feed = false;
};

class WatchTable {
 public:
  explicit WatchTable(LayoutTracker& layouts) : layouts_(layouts) {}

  /// Whether a message with this ID is for handle_message().
  static bool is_for_watch(RequestId id) { return (to_number(id) & kWatchIdBit) != 0; }

  /// The first wait begins the watch. It registers once there is a layout.
  void wait(Now now, WatchWait wait, Outbox& out);
  /// Ends the watch, and its wait if it has one.
  void end(WatchId id, Outbox& out);
  /// The watches whose waits have ended.
  std::vector<WatchId> take_woken() { return std::exchange(woken_, {}); }

  /// Call when the layout may have changed.
  void follow_layout(Now now, Outbox& out);
  void handle_peer_up(Now now, Outbox& out);
  void handle_peer_down(Now now, const NodeId& node, Outbox& out);
  void handle_message(Now now, const NodeId& from, const Message& message, Outbox& out);
  /// For TimerKind::watch.
  void handle_timer(TimerId timer, Outbox& out);

 private:
  static constexpr std::uint64_t kWatchIdBit = std::uint64_t{1} << 63;

  /// An owner that has refused is asked again with the next wait.
  enum class State : std::uint8_t { unregistered, requested, registered, refused };
  struct Owner {
    NodeId node;
    State state = State::unregistered;
    /// It has confirmed a registration since its last refusal.
    bool was_confirmed = false;

    bool may_be_registered() const {
      return state == State::requested || state == State::registered;
    }
  };
  struct Watch {
    WatchWait terms;
    /// The stored record.
    Bytes keyspace;
    std::uint64_t key_hash = 0;
    std::vector<Owner> owners;
    bool is_waiting = false;
    bool must_read = false;
    Duration backoff;
    Instant timeout_at = Instant::far_future();
    Instant poll_at = Instant::far_future();

    RequestId request() const { return RequestId{to_number(terms.watch) | kWatchIdBit}; }
    TimerId timer() const { return {TimerKind::watch, to_number(terms.watch)}; }
    Owner* find(const NodeId& node);
  };

  /// Finds the record and its owners under the current layout.
  void locate(Watch& watch);
  /// If the watcher waits: sends the missing requests, and wakes it or sets its timer.
  void advance(Now now, Watch& watch, Outbox& out);
  void wake(Watch& watch, Outbox& out);

  LayoutTracker& layouts_;
  LayoutVersion followed_{};
  std::map<WatchId, Watch> watches_;
  std::vector<WatchId> woken_;
};

}  // namespace dynakv
