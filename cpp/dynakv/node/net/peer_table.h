// What one side knows of its peers: which connections lead to each, and which version of the
// protocol it speaks. Links fills it in.
//
// Threads: one.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "dynakv/adapters/transport.h"
#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/any_message.h"

namespace dynakv {

class PeerTable {
 public:
  struct Peer {
    /// Empty when it is not a target.
    std::string address;
    /// 0: none. A dialled one may not be ready yet.
    ConnectionId dialled{};
    /// The newest last.
    std::vector<ConnectionId> accepted;
    /// The newest of them on which a client has sent more than its Hello; 0: none.
    ConnectionId in_use{};
    bool up = false;
    bool settled = false;
    /// What it speaks, by its last Hello.
    std::uint8_t wire_version = kWireVersionOldest;
    /// A node in another datacenter than this node's.
    bool is_distant = false;
    /// By its last Hello.
    bool is_client = false;
  };

  explicit PeerTable(std::uint8_t own_version) : own_version_(own_version) {}

  /// Adds the peer if it is unknown.
  Peer& operator[](const NodeId& id) { return peers_[id]; }
  /// Null if it is unknown.
  Peer* find(const NodeId& id);
  const Peer* find(const NodeId& id) const;
  /// Erases a peer that is no target and has no connection. Returns whether it did.
  bool erase_if_idle(const NodeId& id);
  /// The client has sent something on this accepted connection.
  void note_use(const NodeId& client, ConnectionId connection);

  std::vector<NodeId> targets() const;
  /// True when no target is being dialled for the first time.
  bool targets_are_settled() const;
  bool is_up(const NodeId& id) const;
  bool is_distant(const NodeId& id) const;
  /// Where to send; 0: nowhere.
  ConnectionId outgoing(const NodeId& id) const;

  std::uint8_t own_version() const { return own_version_; }
  /// The version of the protocol that is spoken with the peer.
  std::uint8_t version_with(const NodeId& id) const;
  /// False: the peer runs the previous release, which has no such message.
  bool knows(const NodeId& id, const Body& body) const {
    const std::uint8_t first = first_version_of(body);
    return first == kWireVersionOldest || first <= version_with(id);
  }

 private:
  const std::uint8_t own_version_;
  std::map<NodeId, Peer> peers_;
};

}  // namespace dynakv
