#include "dynakv/protocol/client/client_pacer.h"

#include <algorithm>
#include <utility>

namespace dynakv {

void ClientPacer::Lane::add(RequestId request, const Sent& sent) {
  out.add(request, sent);
  read_count += sent.reads ? 1 : 0;
  written_bytes += sent.bytes;
  large_bytes += sent.bytes >= kLargeValueBytes ? sent.bytes : 0;
}

void ClientPacer::Lane::remove(const Sent& sent) {
  read_count -= sent.reads ? 1 : 0;
  written_bytes -= sent.bytes;
  large_bytes -= sent.bytes >= kLargeValueBytes ? sent.bytes : 0;
}

OperationId ClientPacer::Lane::take(bool is_newest) {
  const Waiting next = is_newest ? line.back() : line.front();
  is_newest ? line.pop_back() : line.pop_front();
  scopes.erase(scopes.find(next.scope));
  return next.operation;
}

bool ClientPacer::end(Instant now, const NodeId& node, RequestId request, Answer answer) {
  const auto found = lanes_.find(node);
  if (found == lanes_.end()) return false;
  Lane& lane = found->second;
  const auto sent = lane.out.find(request);
  if (sent == lane.out.end()) return false;
  lane.has_failed[static_cast<std::size_t>(sent->second.kind)] = answer != Answer::good;
  adapt_window(now, lane, sent->second, answer);
  lane.remove(sent->second);
  const bool reads = sent->second.reads;
  lane.out.erase(sent);
  return reads;
}

const ClientPacer::Lane* ClientPacer::find(const NodeId& node) const {
  const auto lane = lanes_.find(node);
  return lane == lanes_.end() ? nullptr : &lane->second;
}

bool ClientPacer::has_room(const NodeId& node) const {
  const Lane* lane = find(node);
  return lane == nullptr || used_bytes(*lane) < lane->window_bytes;
}

bool ClientPacer::lets_pass(const NodeId& node, std::size_t bytes, std::uint64_t scope) const {
  const Lane* lane = find(node);
  return lane != nullptr && bytes < kLargeValueBytes &&
         used_bytes(*lane) - lane->large_bytes < lane->window_bytes &&
         !lane->scopes.contains(scope);
}

bool ClientPacer::is_busy(const NodeId& node) const {
  const Lane* lane = find(node);
  return lane != nullptr && payload_bytes(*lane) >= kBusyBytes;
}

std::size_t ClientPacer::written_bytes(const NodeId& node) const {
  const Lane* lane = find(node);
  return lane == nullptr ? 0 : lane->written_bytes;
}

void ClientPacer::report_waits(Instant now, NodeHealth& health) const {
  for (const auto& [node, lane] : lanes_) {
    if (lane.out.empty()) continue;
    const Times& oldest = lane.out.begin()->second.times;
    if (now < oldest.deadline) health.note_waiting(now, node, oldest.sent_at);
  }
}

NodeId ClientPacer::idlest_of(std::span<const NodeId> nodes, Kind kind) const {
  NodeId idlest = nodes.front();
  const Lane* first = find(idlest);
  std::size_t least = first == nullptr ? 0 : first->out.size();
  if (least < kFewAnswers) return idlest;
  for (const NodeId& node : nodes.subspan(1)) {
    const Lane* lane = find(node);
    const std::size_t count = lane == nullptr ? 0 : lane->out.size();
    const bool has_failed = lane != nullptr && lane->has_failed[static_cast<std::size_t>(kind)];
    if (count >= least || has_failed || !has_room(node)) continue;
    least = count;
    idlest = node;
  }
  return idlest;
}

NodeId ClientPacer::in_burst_of(Instant now, std::span<const NodeId> nodes, Kind kind) const {
  if (burst_.at != now || burst_.count >= kBurstCountMax) return {};
  if (std::find(nodes.begin(), nodes.end(), burst_.node) == nodes.end()) return {};
  const Lane* lane = find(burst_.node);
  const bool takes_more = lane != nullptr && !lane->has_failed[static_cast<std::size_t>(kind)] &&
                          has_room(burst_.node) && !is_busy(burst_.node);
  return takes_more ? burst_.node : NodeId{};
}

void ClientPacer::note_in_burst(const NodeId& node, Instant now) {
  if (burst_.node != node || burst_.at != now) burst_ = {node, now};
  ++burst_.count;
}

void ClientPacer::note_read_sent(const NodeId& node, RequestId request, Times times) {
  note_in_burst(node, times.sent_at);
  Lane& to = lane(node);
  to.add(request, {times, Kind::read, 0, used_bytes(to)});
}

void ClientPacer::note_write_sent(const NodeId& node, RequestId request, Times times,
                                  std::size_t bytes, bool reads) {
  note_in_burst(node, times.sent_at);
  Lane& to = lane(node);
  to.add(request, {times, Kind::write, bytes, used_bytes(to), reads});
}

void ClientPacer::adapt_window(Instant now, Lane& lane, const Sent& sent, Answer answer) const {
  const Times& times = sent.times;
  const Duration took = now - times.sent_at;
  lane.quickest = std::min(took, lane.quickest.value_or(took));
  std::size_t& window = lane.window_bytes;
  // Where a part of the window has made it wait, all of it would make it wait so much longer.
  const std::size_t used = std::max(sent.used_bytes, used_bytes(lane));
  const bool was_queued = used >= kFewAnswers * kRequestOverheadBytes;
  const auto factor = static_cast<std::int64_t>(was_queued ? std::max(window, used) / used : 1);
  const bool is_slow = took - *lane.quickest > (times.deadline - times.sent_at) / (4 * factor);
  if (answer == Answer::overloaded) {
    window = std::max(window - window / 16, std::min(kWindowBytesMin, window_bytes_));
  } else if (is_slow && window > kSlowWindowBytesMin) {
    window -= kRequestOverheadBytes / 2;  // a window full of such answers leaves half of it
  } else {
    window = std::min(window + kRequestOverheadBytes, window_bytes_);
  }
}

void ClientPacer::note_answered(Instant now, const NodeId& node, RequestId request,
                                std::optional<std::size_t> answer_bytes) {
  if (!end(now, node, request, Answer::good) || !answer_bytes) return;
  std::size_t& expected = expected_answer_bytes_;
  expected = *answer_bytes > expected ? expected + (*answer_bytes - expected + 1) / 2
                                      : expected - (expected - *answer_bytes) / 8;
}

void ClientPacer::line_up(const NodeId& node, const Waiting& waiting) {
  Lane& to = lane(node);
  to.line.push_back(waiting);
  to.scopes.insert(waiting.scope);
}

std::optional<OperationId> ClientPacer::take_next(Instant now, const NodeId& node) {
  const auto found = lanes_.find(node);
  if (found == lanes_.end() || !has_room(node)) return std::nullopt;
  Lane& lane = found->second;
  while (!lane.line.empty() && now >= lane.line.front().deadline) lane.take(false);
  if (lane.line.empty()) return std::nullopt;
  return lane.take(lane.line.front().is_late(now));
}

std::vector<OperationId> ClientPacer::take_line(const NodeId& node) {
  std::vector<OperationId> operations;
  const auto found = lanes_.find(node);
  if (found == lanes_.end()) return operations;
  found->second.scopes.clear();
  for (const Waiting& waiting : std::exchange(found->second.line, {})) {
    operations.push_back(waiting.operation);
  }
  return operations;
}

std::vector<OperationId> ClientPacer::forget(const NodeId& node) {
  std::vector<OperationId> line = take_line(node);
  lanes_.erase(node);
  return line;
}

void ClientPacer::expire(Instant now) {
  for (auto& [node, lane] : lanes_) {
    for (auto at = lane.out.begin(); at != lane.out.end();) {
      const bool is_lost = now - at->second.times.deadline >= kAnswerLostAfter;
      if (is_lost) lane.remove(at->second);
      at = is_lost ? lane.out.erase(at) : std::next(at);
    }
  }
}

}  // namespace dynakv
