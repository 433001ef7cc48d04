// Which nodes owe this client an answer for too long.
//
// A client hears no gossip. A node that says nothing for a while after a request was sent to it is
// silent: then others are asked, and the node is sent a small question each second, so that its
// return is noticed. Writes that are out at a silent node stay out: to repeat them is not safe.
#pragma once

#include <vector>

#include "dynakv/base/flat_map.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"

namespace dynakv {

class NodeSilence {
 public:
  explicit NodeSilence(Duration silent_after) : silent_after_(silent_after) {}

  void note_asked(Instant now, const NodeId& node) {
    Asked& asked = nodes_[node];
    if (!asked.is_waited_for) asked = {true, now, now};
  }
  void note_heard(const NodeId& node) {
    if (Asked* asked = nodes_.find(node)) asked->is_waited_for = false;
  }
  void forget(const NodeId& node) { nodes_.erase(node); }

  /// It has sent nothing since it was last asked.
  bool is_awaited(const NodeId& node) const {
    const Asked* asked = nodes_.find(node);
    return asked != nullptr && asked->is_waited_for;
  }
  bool is_silent(Instant now, const NodeId& node) const {
    const Asked* asked = nodes_.find(node);
    return asked != nullptr && is_silent(now, *asked);
  }
  /// Silent nodes that have not been asked for a second; this call marks them as asked.
  std::vector<NodeId> to_be_probed(Instant now) {
    std::vector<NodeId> nodes;
    for (auto [node, asked] : nodes_) {
      if (!is_silent(now, asked) || now - asked.probed_at < seconds(1)) continue;
      asked.probed_at = now;
      nodes.push_back(node);
    }
    return nodes;
  }

 private:
  struct Asked {
    bool is_waited_for = false;
    /// The first request since the node's last message.
    Instant since;
    Instant probed_at;
  };

  bool is_silent(Instant now, const Asked& asked) const {
    return asked.is_waited_for && now - asked.since >= silent_after_;
  }

  Duration silent_after_;
  FlatMap<NodeId, Asked> nodes_;
};

}  // namespace dynakv
