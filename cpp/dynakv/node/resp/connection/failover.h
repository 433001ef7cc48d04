// Decides when the clients of the Redis port should use another node, and knows the other nodes'
// Redis ports.
//
// A node cannot tell whether it is cut off or the others are down. So it closes the connections of
// a database soon after that has lost its quorum here, but still accepts new ones, whose commands
// wait for the quorum as usual. It closes those too at long intervals.
#pragma once

#include <array>
#include <bitset>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/node/resp/arguments.h"
#include "dynakv/protocol/core/node_core.h"

namespace dynakv::resp {

using DatabaseSet = std::bitset<kDatabaseCount>;

/// The two parts of an address, as Sentinel writes them.
std::vector<std::string> ip_and_port(const std::string& address);

class Failover {
 public:
  /// The databases whose connections must be closed now.
  struct Shedding {
    /// For the first time in this outage, and again.
    DatabaseSet first;
    DatabaseSet again;
    /// The node has begun to leave the cluster, which concerns all connections.
    bool is_leaving = false;
  };
  struct Peer {
    NodeId id;
    std::string address;
    bool is_reachable = false;
    bool is_member = false;
    Duration silent_for;
  };

  explicit Failover(bool uses_local_quorum) : uses_local_quorum_(uses_local_quorum) {}

  /// Call in every turn, and by next_timer().
  Shedding follow(Instant now, const NodeCore& core);
  Instant next_timer() const;
  /// A command has succeeded, as it can through an owner that has a quorum.
  void note_served(int database) { outages_.at(static_cast<std::size_t>(database)).reset(); }

  /// The databases that exist, or database 0 if none does, and those of them that it can serve.
  static DatabaseSet existing(const NodeCore& core);
  DatabaseSet served(const NodeCore& core) const;
  bool serves_all(const NodeCore& core) const { return served(core) == existing(core); }
  /// Of the longest present outage.
  Duration outage_time(Instant now) const;

  /// An empty address: the peer has no Redis port.
  void note_peer(const NodeCore& core, const NodeId& id, std::string address);
  bool lacks_port(const NodeId& id) const;
  /// Those with a Redis port that this node has been connected to, the most recently heard first.
  std::vector<Peer> peers(Now now, const NodeCore& core) const;

 private:
  struct Outage {
    Instant since;
    Instant sheds_at;
    bool has_shed = false;
  };

  DatabaseSet with_quorum(const NodeCore& core) const;

  bool uses_local_quorum_;
  Instant checks_at_;
  std::array<std::optional<Outage>, kDatabaseCount> outages_;
  LayoutVersion layout_{};
  bool is_leaving_ = false;
  std::map<NodeId, std::string> addresses_;
};

}  // namespace dynakv::resp
