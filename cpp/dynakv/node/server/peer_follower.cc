#include "dynakv/node/server/peer_follower.h"

#include <utility>

namespace dynakv {

void PeerFollower::update(const NodeCore& core, const std::vector<std::string>& found) {
  has_changed_ = false;
  revision_ = core.peers_revision();
  std::vector<Links::Target> targets;
  std::vector<std::string> contacts;
  for (Member& peer : core.peers()) {
    if (peer.id.is_nil()) {
      contacts.push_back(std::move(peer.address));
    } else {
      targets.push_back({peer.id, std::move(peer.address)});
    }
  }
  links_.set_targets(targets);
  if (core.layout() == nullptr) contacts.insert(contacts.end(), found.begin(), found.end());
  // Setting them again would dial at once, so a node that refuses this one would get no rest.
  if (std::exchange(contacts_, contacts) != contacts) links_.set_contacts(std::move(contacts));
}

}  // namespace dynakv
