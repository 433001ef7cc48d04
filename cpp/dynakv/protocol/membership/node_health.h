// Decides which nodes are sick. Each client and each node has one instance, and routes by it.
//
// An overdue or refused request only raises a doubt, since it may be large or may wait for a third
// node. The verdict comes from probes, which go to the doubted node and to a few others for
// comparison. Nothing is sent while requests are answered promptly.
//
// New requests avoid a *sick* node where another can serve them. If it is also *stalled*, pending
// requests stop waiting for it. Neither state makes a node refuse a request.
//
// While a large message arrives, its receiver sends a notice every 100 ms. These notices count as
// answers, so a thin link is not a symptom. A node recovers after several prompt probes, of which
// the last is large, since a link may drop only large packets. Each relapse doubles their number.
//
// Invariant: a node is unresponsive or slow only in comparison with others that have answered.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/messages/membership/symptom.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/routing/recent_refusals.h"

namespace dynakv {

class NodeHealth {
 public:
  /// The interval of advance() while requests are pending.
  static constexpr Duration kInterval = milliseconds(50);
  static constexpr Duration kOverdueAfter = milliseconds(25);
  /// A sick node is stalled if its round trips or syncs take this long.
  static constexpr Duration kStallTime = milliseconds(750);

  /// A node that answers nothing for `timeout` is unresponsive.
  NodeHealth(const ClusterView& view, Duration timeout) : view_(view), timeout_(timeout) {}

  /// A request has been waiting for the node since `since`.
  void note_waiting(Instant now, const NodeId& node, Instant since);
  /// There is another reason to probe the node.
  void doubt(Instant now, const NodeId& node);
  /// The node has refused a strong request, for a reason that RecentRefusals::is_reason() accepts.
  void note_refusal(Instant now, const NodeId& node, std::optional<Slot> slot = {}) {
    refusals_.add(now, node, slot);
  }
  /// The node has answered any request, or sent a TransferNotice.
  void note_reply(Instant now, const NodeId& node) {
    if (is_active_) note_heard(now, node);
  }
  void note_report(Instant now, const NodeId& node, const HealthReport& report);
  /// A sick node stays sick on its new connection until it has passed its probes.
  void note_connected(const NodeId& node);

  /// Judges the unanswered probes, and sends those that are due under this ID.
  void advance(Instant now, RequestId id, Outbox& out);
  /// Probes a few healthy nodes, and asks them to probe `suspect`.
  void probe_references(Instant now, const NodeId& suspect, RequestId id, Outbox& out);
  /// A probe that its sender tracks as a request of its own.
  static Body make_probe(Instant now, std::size_t padding_bytes = 0);
  /// Some connected node is doubted or sick, so advance() is due after interval().
  bool is_active() const { return is_active_; }
  Duration interval() const;

  bool is_sick(const NodeId& node) const { return !sick_.empty() && sick_.contains(node); }
  bool is_stalled(const NodeId& node) const { return is_sick(node) && sick_.at(node).is_stalled; }
  const SickNodes& sick() const { return sick_; }
  /// It owes an answer to a probe, though not for long enough to be judged.
  bool is_late(Instant now, const NodeId& node) const;
  /// See HealthReport::awaits_transfer.
  bool awaits_transfer(Instant now, const NodeId& node) const;
  /// The node should not propose for strong partitions in this slot or, without one, in any.
  bool is_poor_proposer(Instant now, const NodeId& node, std::optional<Slot> slot = {}) const {
    return is_sick(node) || view_.is_sick(node) || refusals_.contains(now, node, slot);
  }
  /// The node reaches none of the other owners, although one of them answers here.
  bool is_cut_off(Instant now, const NodeId& node, std::span<const NodeId> owners) const;
  /// The median of the healthy nodes that were probed recently; zero if there are none.
  Duration usual_round_trip(Instant now) const;
  /// No node answers, so the fault is probably here.
  bool hears_nobody(Instant now) const;
  /// The median of the sync times that others have just reported.
  std::optional<Duration> usual_sync_time(Instant now) const;

 private:
  static constexpr Instant kLongAgo = Instant{} - seconds(3600);

  struct Record {
    /// The first unanswered probe, and the last probe.
    std::optional<Instant> asked_at;
    Instant probed_at = kLongAgo;
    Instant heard_at = kLongAgo;
    /// When the last probe that was measured had been sent, and its results.
    Instant measured_at = kLongAgo;
    Duration round_trip;
    Duration sync_time;
    std::uint32_t arrival_rate = 0;
    std::vector<NodeId> unresponsive;
    bool awaits_transfer = false;
    /// Each of its reports since then has said that it is isolated.
    std::optional<Instant> isolated_at;
    bool is_doubted = false;
    /// The next probe also asks the node to check its own links.
    bool is_urgent = false;
    /// Other nodes have been probed since the last doubt.
    bool is_compared = false;
    /// Slow answers less prompt ones.
    int slow_count = 0;
    /// Prompt answers while it is sick, less a penalty for slow ones, and how many it needs.
    int prompt_count = 0;
    int probation = 0;
    Instant recovered_at = kLongAgo;

    /// Zero if the measurement is old.
    Duration recent_round_trip(Instant now) const;
    Duration silence(Instant now) const;
  };

  void doubt_after(Instant now, const NodeId& node, Duration interval);
  /// The shortest recent round trip, if several nodes have one: a delay that is no node's fault.
  Duration common_round_trip(Instant now) const;
  /// The symptom in a report, unless a delay on all links may explain it.
  Symptom credible_symptom(Instant now, Record& record, const HealthReport& report) const;
  void note_heard(Instant now, const NodeId& node);
  void judge_silence(Instant now, const NodeId& node, Record& record);
  /// The node gets much more work than others, or does not say how much it gets.
  bool is_hot(Instant now, const NodeId& node, const Record& record) const;
  /// `delay` is the part of a round trip that the node's load does not explain.
  void judge_delay(Instant now, const NodeId& node, Record& record, Duration delay);
  void set_sick(Instant now, const NodeId& node, Record& record, Sickness sickness);
  bool is_probe_due(Instant now, const NodeId& node, const Record& record) const;
  /// Records a probe of the node, and returns it.
  Body begin_probe(Instant now, const NodeId& node, const NodeId& suspect);

  const ClusterView& view_;
  Duration timeout_;
  std::map<NodeId, Record> records_;
  SickNodes sick_;
  RecentRefusals refusals_;
  /// The first probes of several nodes since any node has answered.
  std::optional<Instant> all_asked_at_;
  bool is_active_ = false;
  bool has_doubts_ = false;
};

}  // namespace dynakv
