#include "dynakv/sim/oracle/fault_history.h"

#include <algorithm>

namespace dynakv::checks {
namespace {

/// Longer than any request timeout plus any pause of a plan.
constexpr Duration kSettledAfter = seconds(30);
/// More slots than a plan can corrupt, and far fewer than a node recovers after data loss.
constexpr std::size_t kDamagedSlotsMax = 1000;

}  // namespace

void FaultHistory::node_lost_data(int node, FaultKind how) {
  last_losses_[node] = simulation_.now();
  // A corrupt replica returns errors, never wrong data (I20).
  if (how == FaultKind::damage) return;
  // A node is not told when its disk drops the writes of a failed sync.
  const bool is_told = how != FaultKind::sync_failure;
  losses_[node] = {simulation_.node(node).run(), is_told, std::nullopt};
}

bool FaultHistory::has_lost_data_since(int node, Instant since) const {
  const auto loss = last_losses_.find(node);
  return loss != last_losses_.end() && loss->second >= since;
}

void FaultHistory::process_ended(int node, ProcessEnd how) {
  note_recognised();
  if (how == ProcessEnd::killed) kills_[node].push_back(simulation_.now());
}

void FaultHistory::note_recognised() {
  for (auto& [node, loss] : losses_) {
    const SimNode& where = simulation_.node(node);
    if (loss.recognised_at || !loss.can_be_recognised || !where.is_running()) continue;
    // Recovery of a few corrupt slots does not show that the node detected the loss.
    const auto counters = where.core().counters();
    const bool knows = counters.at("rollbacks_found") != 0 || counters.at("rejoins") != 0 ||
                       counters.at("slots_to_copy") > kDamagedSlotsMax;
    if (knows && where.run() > loss.run) loss.recognised_at = simulation_.now();
  }
}

bool FaultHistory::had_unrecognised_loss(Instant at) const {
  return std::ranges::any_of(losses_, [&](const auto& loss) {
    const std::optional<Instant>& recognised_at = loss.second.recognised_at;
    return !recognised_at || at < *recognised_at;
  });
}

bool FaultHistory::counted_a_forgetful_copy(const Started& started, const GetReply& reply,
                                            bool also_recovered) const {
  return std::any_of(reply.answered.begin(), reply.answered.end(), [&](const NodeId& owner) {
    const auto loss = losses_.find(simulation_.host_of(owner));
    if (loss == losses_.end()) return false;
    const auto& recognised_at = loss->second.recognised_at;
    return also_recovered || !recognised_at || started.at < *recognised_at;
  });
}

bool FaultHistory::was_killed_after(const Acked& acked) const {
  // The coordinator works on a write until its deadline, plus any time it was paused.
  const Instant settled = acked.at + kSettledAfter;
  return std::any_of(acked.coordinators.begin(), acked.coordinators.end(), [&](int node) {
    const auto kills = kills_.find(node);
    return kills != kills_.end() &&
           std::any_of(kills->second.begin(), kills->second.end(),
                       [&](Instant kill) { return kill >= acked.begun && kill < settled; });
  });
}

}  // namespace dynakv::checks
