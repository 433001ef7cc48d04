// The connections between simulated hosts: dialling, the handshake, and when each side notices that
// a connection is lost. SimNetwork carries the frames.
//
// Hosts are numbered as in Simulation. Two nodes dial one connection each, and a node uses that of
// its peer only while it has none of its own. A client's connection carries both directions.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "dynakv/protocol/messages/membership/handshake.h"
#include "dynakv/sim/cluster/sim_network.h"
#include "dynakv/sim/cluster/sim_world.h"

namespace dynakv {

/// The processes at the ends of simulated connections.
class SimEndpoints {
 public:
  virtual ~SimEndpoints() = default;

  virtual bool is_running(int host) const = 0;
  virtual bool is_paused(int host) const = 0;
  virtual NodeId id_of(int host) = 0;
  virtual const Greeter& greeter(int host) = 0;
  /// The host's Hello was refused.
  virtual void refused(int host, const Refusal& refusal) = 0;
  /// A connection that the host dialled is established.
  virtual void peer_up(int host, Hello hello) = 0;
  virtual void peer_down(int host, const NodeId& peer) = 0;
};

class SimConnections {
 public:
  /// The referents must outlive the connections.
  struct Dependencies {
    SimWorld& world;
    SimEndpoints& endpoints;
    SimNetwork& network;
  };

  SimConnections(const Dependencies& dependencies, Random random, int node_count);

  /// Whether `from` has a connection of its own to `to`.
  bool is_up(int from, int to) const { return connection(from, to).is_up; }
  bool can_send(int from, int to) const { return is_up(from, to) || has_accepted(from, to); }
  bool are_all_nodes_connected() const;

  /// Each adds a host with the next number, which is not connected yet.
  void add_client();
  void add_node();
  /// Dials from the host to every node and, if it is a node, from every other host to it.
  void connect_all(int host);
  /// A new process of the node has started: connections to its predecessor end, and all redial.
  void process_started(int node);
  /// The node's own connections end at once. Each peer notices after `notice_min` plus an
  /// exponential delay with mean `notice_mean`.
  void process_ended(int node, Duration notice_min, Duration notice_mean);
  /// Ends all connections of a node that keeps running; they are redialled.
  void disconnect_all(int node);
  /// Ends both directions at once; they are redialled.
  void reset(int a, int b);
  /// The network between the hosts was blocked. Each direction times out after a second plus an
  /// exponential delay with mean `notice_mean`.
  void time_out(int a, int b, Duration notice_mean);
  /// Call before unblocking the network: a stream that lost bytes cannot continue.
  void end_if_blocked(int from, int to);
  /// Draws whether a connection breaks after the message just sent (Disturbances).
  bool draw_reset();

 private:
  /// One direction.
  struct Connection {
    bool is_up = false;
    NodeId peer;  // of the receiver, at the time of the handshake
    bool is_dialling = false;
    /// The process that accepted it has ended, and the sender has yet to notice.
    bool is_orphaned = false;
    std::uint64_t epoch = 0;
  };
  struct Handshakes {
    Handshake& speaker;
    Handshake& listener;
  };

  int host_count() const { return static_cast<int>(connections_.size()); }
  bool is_client(int host) const { return is_client_[static_cast<std::size_t>(host)]; }
  bool is_serving(int host) const;
  bool has_accepted(int host, int dialler) const {
    return is_up(dialler, host) && !connection(dialler, host).is_orphaned && !is_client(host);
  }
  Connection& connection(int from, int to) {
    return connections_[static_cast<std::size_t>(from)][static_cast<std::size_t>(to)];
  }
  const Connection& connection(int from, int to) const {
    return connections_[static_cast<std::size_t>(from)][static_cast<std::size_t>(to)];
  }
  void resize(int count);
  void set_up(int from, int to, bool up);
  void dial_after(int from, int to, Duration delay);
  void dial(int from, int to);
  /// The Hello of `by`, if `to` accepts it. Otherwise `by` is told of the refusal.
  std::optional<Hello> say_hello(int by, int to, Handshakes sides);
  void establish(int from, int to);
  void lose(int from, int to);
  void lose_later(int from, int to, Duration delay);

  SimWorld& world_;
  SimEndpoints& endpoints_;
  SimNetwork& network_;
  Random random_;
  int node_count_;
  std::vector<bool> is_client_;
  /// One row per sender; a thousand nodes have a million entries.
  std::vector<std::vector<Connection>> connections_;
  /// Directions between nodes that are up. Counted, because callers ask after every event.
  std::size_t node_links_up_ = 0;
};

}  // namespace dynakv
