#include "dynakv/node/resp/connection/failover.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/node/resp/execution/database.h"

namespace dynakv::resp {
namespace {

constexpr Duration kQuorumCheckInterval = milliseconds(100);
/// Long enough for broken connections between nodes to be established again.
constexpr Duration kFirstSheddingAfter = milliseconds(1500);
constexpr Duration kSheddingInterval = seconds(30);

bool is_without_slots(const Layout& layout, const NodeId& self) {
  const std::vector<NodeId>& members = layout.assignment.members;
  const auto at = std::ranges::find(members, self);
  return at == members.end() ||
         !owners_in(layout.assignment)[static_cast<std::size_t>(at - members.begin())];
}

}  // namespace

std::vector<std::string> ip_and_port(const std::string& address) {
  const std::size_t colon = std::min(address.rfind(':'), address.size());
  std::string host = address.substr(0, colon);
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  return {std::move(host), address.substr(std::min(colon + 1, address.size()))};
}

DatabaseSet Failover::with_quorum(const NodeCore& core) const {
  const Availability availability = core.availability();
  DatabaseSet found = ~DatabaseSet();
  for (std::size_t index = 0; index < found.size() && !availability.reaches_all(); ++index) {
    found[index] =
        availability.serves(bucket_of_database(static_cast<int>(index)), uses_local_quorum_);
  }
  return found;
}

DatabaseSet Failover::existing(const NodeCore& core) {
  DatabaseSet found;
  for (std::size_t index = 0; index < found.size() && core.layout() != nullptr; ++index) {
    found[index] = core.layout()->buckets.contains(bucket_of_database(static_cast<int>(index)));
  }
  return found.any() ? found : found.set(0);
}

DatabaseSet Failover::served(const NodeCore& core) const {
  return core.layout() == nullptr || is_leaving_ ? DatabaseSet()
                                                 : existing(core) & with_quorum(core);
}

Failover::Shedding Failover::follow(Instant now, const NodeCore& core) {
  Shedding shedding;
  const Layout* layout = core.layout();
  if (layout == nullptr) return shedding;
  if (std::exchange(layout_, layout->version) != layout->version) {
    // A later move can give it slots again.
    const bool has_switched =
        layout->move.stage == MoveStage::switched && layout->find(core.id()) != nullptr;
    const bool is_leaving = (is_leaving_ || has_switched) && is_without_slots(*layout, core.id());
    shedding.is_leaving = !std::exchange(is_leaving_, is_leaving) && is_leaving;
  }
  if (now < checks_at_) return shedding;
  checks_at_ = now + kQuorumCheckInterval;
  const DatabaseSet served = with_quorum(core);
  for (std::size_t index = 0; index < served.size(); ++index) {
    std::optional<Outage>& outage = outages_.at(index);
    if (served[index]) {
      outage.reset();
    } else if (!outage) {
      outage = Outage{now, now + kFirstSheddingAfter};
    } else if (now >= outage->sheds_at) {
      outage->sheds_at = now + kSheddingInterval;
      (std::exchange(outage->has_shed, true) ? shedding.again : shedding.first).set(index);
    }
  }
  return shedding;
}

Instant Failover::next_timer() const {
  Instant next = Instant::far_future();
  for (const auto& outage : outages_) {
    if (outage) next = std::min(next, outage->sheds_at);
  }
  return std::max(next, checks_at_);
}

Duration Failover::outage_time(Instant now) const {
  Duration longest;
  for (const auto& outage : outages_) {
    if (outage) longest = std::max(longest, now - outage->since);
  }
  return longest;
}

void Failover::note_peer(const NodeCore& core, const NodeId& id, std::string address) {
  if (addresses_.size() >= kMemberCountMax) {
    std::erase_if(addresses_,
                  [&](const auto& each) { return core.membership().find(each.first) == nullptr; });
  }
  addresses_[id] = std::move(address);
}

bool Failover::lacks_port(const NodeId& id) const {
  const auto at = addresses_.find(id);
  return at != addresses_.end() && at->second.empty();
}

std::vector<Failover::Peer> Failover::peers(Now now, const NodeCore& core) const {
  std::vector<Peer> found;
  for (const PeerStatus& peer : core.peer_statuses(now)) {
    const auto at = addresses_.find(peer.node);
    if (at == addresses_.end() || at->second.empty() || peer.state == PeerState::left) continue;
    found.push_back({peer.node, at->second, peer.connected && peer.state == PeerState::alive,
                     peer.in_layout, peer.silent_for});
  }
  std::ranges::stable_sort(found, {}, &Peer::silent_for);
  return found;
}

}  // namespace dynakv::resp
