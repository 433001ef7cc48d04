// A client's process in a simulation: its session and watches, with their timers and messages.
#pragma once

#include <cstddef>
#include <functional>
#include <map>

#include "dynakv/protocol/client/client_session.h"
#include "dynakv/protocol/client/gather_gets.h"
#include "dynakv/protocol/client/watch_table.h"
#include "dynakv/sim/cluster/sim_world.h"

namespace dynakv {

class ClientHost {
 public:
  struct Setup {
    int host = 0;
    ClientOptions options;
    RingSource rings;
    /// As in gather_gets().
    std::size_t gather_count_min = 2;
    std::function<void(Reply&&)> on_reply;
    std::function<void(WatchId)> on_woken;
  };

  /// The world must outlive it, and it must outlive the world's last event.
  ClientHost(SimWorld& world, Setup setup, Random random);

  ClientSession& session() { return session_; }

  /// Without a layout, it asks the nodes for one.
  void open(const Layout* layout);
  void start(OperationId id, AnyOperation&& operation);
  /// The operation, which has no reply yet, gets the error `closed`.
  void cancel(OperationId id);
  void await_change(WatchWait wait);
  void end_watch(WatchId watch);

  void deliver(const NodeId& sender, Message&& message);
  void peer_up(const Hello& hello);
  void peer_down(const NodeId& peer);

 private:
  Now now() { return world_.now_at(setup_.host); }
  void take_effects(Outbox& out);
  void schedule_timer(TimerId timer, Instant at);

  SimWorld& world_;
  Setup setup_;
  ClientSession session_;
  WatchTable watches_{session_.layouts()};
  std::map<TimerId, Instant> timers_;
};

}  // namespace dynakv
