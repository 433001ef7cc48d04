#include "dynakv/protocol/requests/owner_probes.h"

#include "dynakv/protocol/messages/status_messages.h"

namespace dynakv {
namespace {

/// An owner is slow if it takes this long, and this many times as long as another node. It stays so
/// while it takes an interval.
constexpr Duration kSlowProbeTime = milliseconds(750);
constexpr int kSlowProbeFactor = 8;
constexpr Duration kProbeTimeout = seconds(3);
constexpr std::size_t kProbedNodeCount = 3;

}  // namespace

std::vector<NodeId> OwnerProbes::advance(Instant now, RequestId id, Outbox& out) {
  std::vector<NodeId> slow;
  for (auto next = probes_.begin(); next != probes_.end();) {
    const auto at = next++;
    auto& [owner, probe] = *at;
    const bool is_avoided = avoided_.contains(now, owner);
    const bool is_sent = probe.id != RequestId{};
    const Duration age = now - probe.sent_at;
    const bool is_over = is_sent && (probe.is_answered || age >= kProbeTimeout);
    if (!peers_.is_usable(owner) || (is_over && !is_avoided)) {
      probes_.erase(at);
    } else if (!is_sent || is_over) {
      probe = {id, now};
      send(owner, id, out);
    } else if (probe.reference && age >= *probe.reference * kSlowProbeFactor &&
               (is_avoided || age >= kSlowProbeTime)) {
      avoided_.add(now, owner);
      if (!is_avoided) slow.push_back(owner);
    }
  }
  return slow;
}

void OwnerProbes::send(const NodeId& owner, RequestId id, Outbox& out) const {
  std::vector<NodeId> nodes{owner};
  for (const NodeId& other : peers_.up()) {
    if (nodes.size() == kProbedNodeCount) break;
    if (other != owner && peers_.is_usable(other)) nodes.push_back(other);
  }
  out.send(nodes, id, StatusRequest{});
}

void OwnerProbes::note_answer(Instant now, const Origin& from) {
  for (auto& [owner, probe] : probes_) {
    if (probe.id != from.request) continue;
    if (owner == from.node) {
      probe.is_answered = true;
    } else if (!probe.reference) {
      probe.reference = now - probe.sent_at;
    }
  }
}

}  // namespace dynakv
