// Tells an owner that is slow from one that runs a long command, and from a slow network at this
// node: it sends the same small request to the owner and to other nodes, and compares their times.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/routing/avoided_owners.h"
#include "dynakv/protocol/routing/reachability.h"

namespace dynakv {

class OwnerProbes {
 public:
  static constexpr Duration kInterval = milliseconds(250);

  OwnerProbes(const Reachability& peers, AvoidedOwners& avoided)
      : peers_(peers), avoided_(avoided) {}

  bool empty() const { return probes_.empty(); }
  /// Has the owner probed once, and from then on while it is slow.
  void add(const NodeId& owner) { probes_.try_emplace(owner); }
  /// Call it each kInterval, with a new ID. Returns the owners that have just been found slow.
  std::vector<NodeId> advance(Instant now, RequestId id, Outbox& out);
  void note_answer(Instant now, const Origin& from);

 private:
  struct Probe {
    /// Zero until it is sent.
    RequestId id{};
    Instant sent_at;
    /// The time of the first answer from another node.
    std::optional<Duration> reference;
    bool is_answered = false;
  };

  void send(const NodeId& owner, RequestId id, Outbox& out) const;

  const Reachability& peers_;
  AvoidedOwners& avoided_;
  std::map<NodeId, Probe> probes_;
};

}  // namespace dynakv
