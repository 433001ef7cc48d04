// A node's part in finding sick nodes: it drives the node's NodeHealth, diagnoses its own disk and
// links, answers probes, and publishes the verdicts in the ClusterView.
//
// Its messages and its timer depend on nothing that is stored, so they pass a disk that hangs.
#pragma once

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/long_links.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/machine/sync_times.h"
#include "dynakv/protocol/membership/node_health.h"
#include "dynakv/protocol/messages/membership/health_messages.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class HealthMonitor final : public Machine {
 public:
  struct Dependencies {
    const Identity& identity;
    ClusterView& view;
    NodeHealth& health;
    Store& store;
    const SyncTimes& syncs;
    LongLinks& links;
  };
  explicit HealthMonitor(const Dependencies& dependencies)
      : identity_(dependencies.identity),
        view_(dependencies.view),
        health_(dependencies.health),
        store_(dependencies.store),
        syncs_(dependencies.syncs),
        links_(dependencies.links) {}

  MachineInputs inputs() const override;
  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;

  HealthReport answer(Now now, const HealthProbe& probe, std::size_t request_count, Outbox& out);
  /// Another node compares its disk with this one, which may have been idle.
  void sample_disk(Instant now);
  /// Sets the timer, because requests may become overdue.
  void watch(Now now, Outbox& out) {
    if (timer_at_ > now.steady + NodeHealth::kInterval) wake_in(now, NodeHealth::kInterval, out);
  }
  /// Call it after the last input of each step.
  void end_input(Now now, Outbox& out) {
    if (health_.is_active() || syncs_.slow_for(now.steady) > Duration{}) follow(now, out);
  }

  Symptom own_symptom(Instant now) const;
  /// See NodeCore::symptoms().
  std::map<NodeId, Symptom> symptoms(Instant now) const;
  bool is_disk_hung() const { return disk_ == Symptom::hung_disk; }

 private:
  /// Publishes the verdicts, and keeps the timer running while there is something to watch.
  void follow(Now now, Outbox& out);
  void wake_in(Now now, Duration delay, Outbox& out);
  void diagnose_disk(Instant now);
  /// Asks others for their sync times, and keeps an idle sick disk syncing until it recovers.
  void measure_disks(Instant now, Outbox& out);
  bool is_isolated(Instant now) const;
  RequestId next_id() { return ids_.next(identity_.progress()); }

  const Identity& identity_;
  ClusterView& view_;
  NodeHealth& health_;
  Store& store_;
  const SyncTimes& syncs_;
  LongLinks& links_;
  RequestIds ids_{Waiter::health_monitor};
  Instant timer_at_ = Instant::far_future();
  Symptom disk_ = Symptom::none;
  Instant disk_slow_at_;
  Instant measures_at_;
  Instant checks_links_at_;
};

}  // namespace dynakv
