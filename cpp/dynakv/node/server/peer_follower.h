// Tells a node's links whom to dial, as the core's view of the cluster changes.
//
// Threads: the node's.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "dynakv/node/net/links.h"
#include "dynakv/protocol/core/node_core.h"

namespace dynakv {

class PeerFollower {
 public:
  /// The links outlive it.
  explicit PeerFollower(Links& links) : links_(links) {}

  /// The peers may have changed although NodeCore::peers_revision() has not.
  void note_change() { has_changed_ = true; }
  /// The contacts are dialled at once after the next change, even if they are the same.
  void forget_contacts() { contacts_.clear(); }
  /// `found` are further contacts for a node without a layout.
  void follow(const NodeCore& core, const std::vector<std::string>& found) {
    if (has_changed_ || core.peers_revision() != revision_) update(core, found);
  }

 private:
  void update(const NodeCore& core, const std::vector<std::string>& found);

  Links& links_;
  bool has_changed_ = true;
  std::uint64_t revision_ = 0;
  /// The addresses that are dialled without a known ID.
  std::vector<std::string> contacts_;
};

}  // namespace dynakv
