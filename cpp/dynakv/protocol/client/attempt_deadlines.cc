#include "dynakv/protocol/client/attempt_deadlines.h"

#include <algorithm>

#include "dynakv/protocol/config/canary.h"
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
/// The most that is allowed until a write has measured the link: enough for 130 KB/s.
constexpr Duration kUnmeasuredTimePerKib = milliseconds(8);
/// A measurement holds for a queue of up to this many times its size.
constexpr std::uint32_t kExtrapolationMax = 16;
/// A write that is acknowledged sooner shows the latency of the link rather than its rate.
constexpr Duration kMeasuredTimeMin = milliseconds(50);
/// Assumed between nodes until it is measured: 100 MB/s.
constexpr Duration kLocalTimePerKib = microseconds(10);

}  // namespace

void AttemptDeadlines::handle_peer_up(const Hello& hello) { nodes_[hello.sender] = {}; }

void AttemptDeadlines::set_local(const NodeId& node) {
  nodes_[node] = {.time_per_kib = kLocalTimePerKib, .is_measured_by_write = true, .is_local = true};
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
  const std::uint32_t kib = pending.attempt.queued_kib;
  const Duration transfer = transfer_time(*node, kib, left / 2 - small_time);
  const bool is_unmeasured = kib > node->measured_kib * kExtrapolationMax && !node->is_local &&
                             (!node->time_per_kib || transfer > small_time);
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
  Duration time = small_time + transfer;
  if (pending.answered_by == pending.attempt.target) {
    time = std::max(time, pending.answered_in * kExpiredAttemptFactor);
  }
  pending.attempt.deadline = std::min(now.steady + time, pending.deadline);
}

Duration AttemptDeadlines::transfer_time(const Node& node, std::uint32_t queued_kib,
                                         Duration spare) {
  const Duration unmeasured = kUnmeasuredTimePerKib * queued_kib;
  if (!node.time_per_kib) return unmeasured;
  const Duration expected = *node.time_per_kib * queued_kib;
  const Duration time =
      std::clamp(spare, expected * (kAttemptMargin / 2), expected * kAttemptMargin);
  return node.is_measured_by_write ? time : std::min(time, unmeasured);
}

void AttemptDeadlines::send_probe(Instant now, PendingOperation& pending, Outbox& out) {
  ClientAttempt& attempt = pending.attempt;
  std::size_t padding = 0;
  Node* node = nodes_.find(attempt.target);
  if (node != nullptr && !pending.is_strong && !canary(Canary::link_is_not_probed)) {
    // Also a probe that only asks for the clock may be one of thousands, whose writes will queue.
    padding = std::get<WriteOperation>(pending.what).value.size() / kExtrapolationMax;
    if (attempt.queued_kib <= node->measured_kib * kExtrapolationMax) {
      padding = std::min(padding, kProbePaddingBytes / 2);
    }
    node->probe_bytes += padding;
    attempt.probed_kib = static_cast<std::uint32_t>(node->probe_bytes >> 10);
  }
  for (; padding > kProbePaddingBytes; padding -= kProbePaddingBytes) {
    out.send(attempt.target, RequestId{}, NodeHealth::make_probe(now, kProbePaddingBytes));
  }
  out.send(attempt.target, attempt.request, NodeHealth::make_probe(now, padding));
}

void AttemptDeadlines::note_probed(Instant now, const PendingOperation& pending) {
  const ClientAttempt& attempt = pending.attempt;
  Node* node = nodes_.find(attempt.target);
  if (node == nullptr) return;
  node->probe_bytes = 0;
  if (attempt.probed_kib <= node->measured_kib) return;
  node->time_per_kib = (now - attempt.sent_at) / attempt.probed_kib;
  node->measured_kib = attempt.probed_kib;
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
  const bool is_full = report.padding.size() == kProbePaddingBytes;
  if (known == nullptr || is_full || sent_at > now || sent_at < Instant{}) return;
  note_clock(now, node, report.clock);
  // Round trips vary, and one fast sample must not shorten the deadlines much.
  known->round_trip = std::max(now - sent_at, std::min(known->round_trip / 2, write_time_));
}

void AttemptDeadlines::note_transfer(Instant now, const PendingOperation& pending) {
  Node* node = nodes_.find(pending.attempt.target);
  const Duration took = now - pending.attempt.sent_at;
  const std::uint32_t kib = pending.attempt.queued_kib;
  if (node == nullptr || (kib < node->measured_kib && took < kMeasuredTimeMin)) return;
  node->time_per_kib = took / kib;
  node->measured_kib = kib;
  node->is_measured_by_write = true;
}

}  // namespace dynakv
