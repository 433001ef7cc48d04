#include "dynakv/protocol/client/attempt_deadlines.h"

#include <algorithm>

#include "dynakv/protocol/membership/node_health.h"
#include "dynakv/protocol/messages/membership/health_messages.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"

namespace dynakv {
namespace {

/// A reading is renewed at the first age and unusable at the second, in multiples of a small
/// write's time. By then the allowance for clock drift has taken half of that time.
constexpr int kClockRefreshAge = 2;
constexpr int kClockAgeMax = 8;
/// The margin over a measured round trip or transfer.
constexpr int kAttemptMargin = 4;
/// An attempt gets this many times as long as an expired one took at the same node.
constexpr int kExpiredAttemptFactor = 10;
/// The base time covers this many bytes.
constexpr std::size_t kUnmeasuredBytesMax = 16U << 10;
/// Assumed until it is measured. With the margin, it allows for a link of 130 KB/s.
constexpr Duration kUnmeasuredTimePerKib = milliseconds(2);
/// Assumed between nodes until it is measured: 100 MB/s.
constexpr Duration kLocalTimePerKib = microseconds(10);

}  // namespace

void AttemptDeadlines::handle_peer_up(const Hello& hello) { nodes_[hello.sender] = {}; }

void AttemptDeadlines::set_local(const NodeId& node) {
  nodes_[node] = {.time_per_kib = kLocalTimePerKib, .is_local = true};
}

void AttemptDeadlines::handle_peer_down(const NodeId& node) {
  clocks_.forget(node);
  nodes_.erase(node);
}

void AttemptDeadlines::prepare(Now now, PendingOperation& pending, std::size_t queued_bytes,
                               Outbox& out) {
  const auto& write = std::get<WriteOperation>(pending.what);
  Node* node = nodes_.find(pending.attempt.target);
  pending.attempt.may_move = node != nullptr && write.kind != WriteKind::merge;
  if (!pending.attempt.may_move) return;
  const Duration left = pending.deadline - now.steady;
  const Duration small_time = std::max(base_ + node->round_trip * kAttemptMargin,
                                       std::min(write_time_ * kAttemptMargin, left / 2));
  // Without the time for a second attempt, a short deadline could only waste the first.
  pending.attempt.may_move = left > small_time * 5 / 4 + node->round_trip * kAttemptMargin;
  if (!pending.attempt.may_move)
    return refresh_clock(now.steady, pending.attempt.target, *node, out);
  if (node->is_local && now.steady >= node->refresh_at) {
    note_clock(now.steady, pending.attempt.target, ClockReading::of(now));
  }
  const std::size_t bytes = queued_bytes + write.value.size();
  pending.attempt.queued_kib =
      bytes > kUnmeasuredBytesMax ? static_cast<std::uint32_t>(bytes >> 10) : 0;
  // Such an attempt gets a distant deadline, so the node must first show that it is alive. Any
  // answer since the write's first probe counts, because each may send the write to another node.
  const bool is_unmeasured = pending.attempt.queued_kib != 0 && !node->time_per_kib;
  const bool is_alive = pending.answered_by == pending.attempt.target ||
                        (node->read_at && *node->read_at >= pending.first_probe_at);
  pending.attempt.asks_clock = !node->read_at ||
                               now.steady - *node->read_at > small_time * kClockAgeMax ||
                               (is_unmeasured && !is_alive);
  if (pending.attempt.asks_clock) {
    pending.first_probe_at = std::min(pending.first_probe_at, now.steady);
    return;
  }
  refresh_clock(now.steady, pending.attempt.target, *node, out);
  const Duration transfer =
      node->time_per_kib.value_or(kUnmeasuredTimePerKib) * pending.attempt.queued_kib;
  Duration time = small_time + transfer * kAttemptMargin;
  if (pending.answered_by == pending.attempt.target) {
    time = std::max(time, pending.answered_in * kExpiredAttemptFactor);
  }
  pending.attempt.deadline = std::min(now.steady + time, pending.deadline);
}

void AttemptDeadlines::prepare_strong(Instant now, PendingOperation& pending) {
  const auto& write = std::get<WriteOperation>(pending.what);
  if (write.value.size() <= kUnmeasuredBytesMax || write.is_read_only) return;
  const Node* node = nodes_.find(pending.attempt.target);
  pending.attempt.asks_clock = node != nullptr && !node->is_local &&
                               (!node->read_at || now - *node->read_at > pending.deadline - now);
}

void AttemptDeadlines::refresh_clock(Instant now, const NodeId& id, Node& node, Outbox& out) const {
  if (now < node.refresh_at) return;
  node.refresh_at = now + base_ * kClockRefreshAge;
  out.send(id, RequestId{}, NodeHealth::make_probe(now));
}

void AttemptDeadlines::note_clock(Instant now, const NodeId& node, const ClockReading& clock) {
  clocks_.note(node, clock, now);
  if (Node* known = nodes_.find(node)) {
    known->read_at = now;
    known->refresh_at = now + base_ * kClockRefreshAge;
  }
}

void AttemptDeadlines::note_report(Instant now, const NodeId& node, const HealthReport& report) {
  Node* known = nodes_.find(node);
  const Instant sent_at = Instant{} + report.sent_at;
  if (known == nullptr || !report.padding.empty() || sent_at > now || sent_at < Instant{}) return;
  note_clock(now, node, report.clock);
  // Round trips vary, and one fast sample must not shorten the deadlines much.
  known->round_trip = std::max(now - sent_at, std::min(known->round_trip / 2, write_time_));
}

void AttemptDeadlines::note_transfer(Instant now, const PendingOperation& pending) {
  if (Node* node = nodes_.find(pending.attempt.target)) {
    node->time_per_kib = (now - pending.attempt.sent_at) / pending.attempt.queued_kib;
  }
}

}  // namespace dynakv
