#include "dynakv/protocol/membership/health_monitor.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/storage/space_rule.h"

namespace dynakv {
namespace {

/// A disk is slow if its syncs take this many times as long as those of other nodes.
constexpr int kSlowDiskFactor = 8;
constexpr Duration kHungDiskAfter = seconds(5);
constexpr Duration kDiskMeasureInterval = milliseconds(500);
constexpr Duration kDiskRecoveryTime = seconds(1);
constexpr Duration kLinkCheckInterval = milliseconds(500);
constexpr std::size_t kReportedPeersMax = 32;
/// It never exists, so erasing it only causes a sync.
constexpr BytesView kSyncProbeKey = "sync probe";

}  // namespace

MachineInputs HealthMonitor::inputs() const {
  return {.timers = {TimerKind::health_check},
          .waiter = Waiter::health_monitor,
          .requests = {kKindOf<TransferNotice>}};
}

void HealthMonitor::handle_peer_up(Now now, const Hello& hello, Outbox& out) {
  health_.note_connected(hello.sender);
  follow(now, out);
}

void HealthMonitor::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  if (const auto* report = get_if<HealthReport>(&message.body)) {
    health_.note_report(now.steady, from, *report);
  } else if (const auto* notice = get_if<TransferNotice>(&message.body)) {
    links_.handle_notice(now.steady, from, *notice, out);
    if (notice->is_backlog) return;
    view_.note_transfer(now.steady, from);
    health_.note_reply(now.steady, from);
  }
  follow(now, out);
}

void HealthMonitor::handle_timer(Now now, TimerId, Outbox& out) {
  timer_at_ = Instant::far_future();
  health_.advance(now.steady, next_id(), out);
  measure_disks(now.steady, out);
  if (syncs_.is_pending()) watch(now, out);
  follow(now, out);
}

HealthReport HealthMonitor::answer(Now now, const HealthProbe& probe, std::size_t request_count,
                                   Outbox& out) {
  // This node would otherwise forward to the suspect what the client no longer sends there.
  health_.doubt(now.steady, probe.suspect);
  // Strong requests, scans and batched gets do not report the nodes for which they wait.
  if (probe.suspect == identity_.id() && request_count != 0 && now.steady >= checks_links_at_) {
    checks_links_at_ = now.steady + kLinkCheckInterval;
    health_.probe_references(now.steady, {}, next_id(), out);
  }
  follow(now, out);
  std::vector<NodeId> unresponsive;
  for (const auto& [node, sickness] : health_.sick()) {
    if (sickness.symptom != Symptom::unresponsive || !sickness.is_stalled) continue;
    if (unresponsive.size() < kReportedPeersMax) unresponsive.push_back(node);
  }
  return {probe.sent_at,
          probe.padding,
          ClockReading::of(now),
          own_symptom(now.steady),
          syncs_.high_estimate(now.steady),
          static_cast<std::uint32_t>(request_count),
          std::move(unresponsive),
          request_count != 0 && links_.is_transferring(now.steady)};
}

void HealthMonitor::follow(Now now, Outbox& out) {
  diagnose_disk(now.steady);
  if (disk_ != Symptom::none || view_.sick() != health_.sick()) {
    SickNodes sick = health_.sick();
    if (disk_ != Symptom::none) sick[identity_.id()] = {disk_, false};
    view_.set_sick(std::move(sick));
  }
  if (health_.is_active() || disk_ != Symptom::none || syncs_.slow_for(now.steady) > Duration{}) {
    wake_in(now, health_.interval(), out);
  }
}

void HealthMonitor::wake_in(Now now, Duration delay, Outbox& out) {
  if (timer_at_ <= now.steady + delay) return;
  timer_at_ = now.steady + delay;
  out.set_timer({TimerKind::health_check, 0}, timer_at_);
}

void HealthMonitor::diagnose_disk(Instant now) {
  const Duration own = syncs_.low_estimate(now);
  const bool was_sick = disk_ != Symptom::none;
  bool is_slow =
      was_sick ? own >= SyncTimes::kSlow : syncs_.slow_for(now) >= NodeHealth::kStallTime;
  if (is_slow) {
    const std::optional<Duration> usual = health_.usual_sync_time(now);
    is_slow = usual ? own / kSlowDiskFactor >= *usual : was_sick;
  }
  const bool is_hung = syncs_.pending_for(now) >= kHungDiskAfter;
  if (is_slow || is_hung) {
    disk_slow_at_ = now;
    disk_ = is_hung ? Symptom::hung_disk : Symptom::slow_disk;
  } else if (was_sick) {
    disk_ = now - disk_slow_at_ < kDiskRecoveryTime ? Symptom::slow_disk : Symptom::none;
  }
}

void HealthMonitor::measure_disks(Instant now, Outbox& out) {
  const bool is_sick = disk_ != Symptom::none;
  if (now < measures_at_ || (!is_sick && syncs_.slow_for(now) < kDiskMeasureInterval)) return;
  measures_at_ = now + kDiskMeasureInterval;
  health_.probe_references(now, identity_.id(), next_id(), out);
  if (is_sick && !syncs_.is_pending()) store_.erase(Space::node_state, kSyncProbeKey);
}

void HealthMonitor::sample_disk(Instant now) {
  if (syncs_.latest(now) > Duration{} || now < measures_at_ || is_full(store_)) return;
  measures_at_ = now + kDiskMeasureInterval;
  store_.erase(Space::node_state, kSyncProbeKey);
}

bool HealthMonitor::is_isolated(Instant now) const {
  if (!view_.has_layout() || view_.layout().members.size() < 2) return false;
  const auto is_usable = [this](const Member& member) { return view_.is_usable(member.id); };
  return health_.hears_nobody(now) || std::ranges::none_of(view_.layout().members, is_usable);
}

Symptom HealthMonitor::own_symptom(Instant now) const {
  if (is_disk_hung()) return disk_;
  return is_isolated(now) ? Symptom::isolated : disk_;
}

std::map<NodeId, Symptom> HealthMonitor::symptoms(Instant now) const {
  std::map<NodeId, Symptom> found;
  for (const auto& [node, sickness] : health_.sick()) found[node] = sickness.symptom;
  if (const Symptom own = own_symptom(now); own != Symptom::none) found[identity_.id()] = own;
  return found;
}

}  // namespace dynakv
