#include "dynakv/node/net/peer_table.h"

#include <algorithm>

namespace dynakv {

PeerTable::Peer* PeerTable::find(const NodeId& id) {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : &found->second;
}

const PeerTable::Peer* PeerTable::find(const NodeId& id) const {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : &found->second;
}

bool PeerTable::erase_if_idle(const NodeId& id) {
  const Peer* peer = find(id);
  const bool is_idle = peer != nullptr && peer->address.empty() &&
                       peer->dialled == ConnectionId{} && peer->accepted.empty();
  if (is_idle) peers_.erase(id);
  return is_idle;
}

void PeerTable::note_use(const NodeId& client, ConnectionId connection) {
  Peer& peer = peers_.at(client);
  // Requests can still arrive on a connection that the client has abandoned.
  const bool is_newest =
      peer.in_use == ConnectionId{} ||
      std::ranges::find(peer.accepted, connection) > std::ranges::find(peer.accepted, peer.in_use);
  if (is_newest) peer.in_use = connection;
}

std::vector<NodeId> PeerTable::targets() const {
  std::vector<NodeId> ids;
  for (const auto& [id, peer] : peers_) {
    if (!peer.address.empty()) ids.push_back(id);
  }
  return ids;
}

bool PeerTable::targets_are_settled() const {
  return std::all_of(peers_.begin(), peers_.end(), [](const auto& entry) {
    return entry.second.address.empty() || entry.second.settled;
  });
}

bool PeerTable::is_up(const NodeId& id) const {
  const Peer* peer = find(id);
  return peer != nullptr && peer->up;
}

bool PeerTable::is_distant(const NodeId& id) const {
  const Peer* peer = find(id);
  return peer != nullptr && peer->is_distant;
}

ConnectionId PeerTable::outgoing(const NodeId& id) const {
  const Peer* peer = find(id);
  if (peer == nullptr) return {};
  if (peer->up) return peer->dialled;
  if (peer->in_use != ConnectionId{}) return peer->in_use;
  return peer->accepted.empty() ? ConnectionId{} : peer->accepted.back();
}

std::uint8_t PeerTable::version_with(const NodeId& id) const {
  const Peer* peer = find(id);
  return peer == nullptr ? own_version_ : std::min(peer->wire_version, own_version_);
}

}  // namespace dynakv
