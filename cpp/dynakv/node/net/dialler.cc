#include "dynakv/node/net/dialler.h"

#include <set>
#include <utility>

namespace dynakv {

void Dialler::set_targets(Instant now, const std::vector<Target>& targets) {
  target_count_ = targets.size();
  std::set<NodeId> wanted;
  for (const Target& target : targets) {
    wanted.insert(target.id);
    PeerTable::Peer& peer = peers_[target.id];
    if (peer.address == target.address) continue;
    peer.address = target.address;
    if (peer.dialled == ConnectionId{}) schedule_.dial_at_once(target.id, now);
    if (peer.up) peer.settled = true;
  }
  for (const NodeId& id : peers_.targets()) {
    if (wanted.contains(id)) continue;
    PeerTable::Peer& peer = peers_[id];
    peer.address.clear();
    schedule_.cancel(id);
    if (peer.dialled != ConnectionId{}) links_.hang_up(peer.dialled, "no longer a member");
    erase_if_idle(id);
  }
}

void Dialler::set_contacts(Instant now, std::vector<std::string> addresses) {
  schedule_.set_contacts(std::move(addresses), now);
}

// The peer is there, so neither a backoff nor a dial to its former IP address is awaited.
void Dialler::note_accepted(Instant now, const NodeId& id, ConnectionId connection) {
  schedule_.dial_contacts_at_once(now);  // it may be one of them
  PeerTable::Peer& peer = peers_[id];
  if (peer.address.empty()) return;
  if (peer.dialled != ConnectionId{}) {
    if (!peer.settled || transport_.awaited_by(peer.dialled) == nullptr) return;
    links_.hang_up(peer.dialled, kReplacedReason);
  }
  schedule_.forget_failures(id);
  schedule_.cancel(id);
  peer.dialled = links_.dial(id, peer.address, connection);
}

void Dialler::note_established(const NodeId& id, ConnectionId connection) {
  const ConnectionId former = std::exchange(peers_[id].dialled, connection);
  if (former != ConnectionId{} && former != connection) links_.hang_up(former, kReplacedReason);
  peers_[id].settled = true;
  schedule_.forget_failures(id);
  schedule_.cancel(id);
}

void Dialler::note_ended(Instant now, const NodeId& id) {
  PeerTable::Peer& peer = peers_[id];
  peer.dialled = {};
  peer.settled = true;
  if (!peer.address.empty()) schedule_.dial_after_pause(id, now);
}

void Dialler::erase_if_idle(const NodeId& id) {
  if (peers_.erase_if_idle(id)) schedule_.forget_failures(id);
}

void Dialler::run_timers(Instant now) {
  while (const auto id = schedule_.take_due_peer(now)) {
    PeerTable::Peer* peer = peers_.find(*id);
    if (peer == nullptr || peer->address.empty() || peer->dialled != ConnectionId{}) continue;
    peer->dialled = links_.dial(*id, peer->address, {});
  }
  for (const std::string& address : schedule_.take_due_contacts(now)) {
    if (!links_.has_dialled(address)) links_.dial({}, address, {});
  }
}

}  // namespace dynakv
