#include "dynakv/protocol/client_pacer.h"

#include <algorithm>
#include <utility>

namespace dynakv {

void ClientPacer::Lane::add(RequestId request, const Sent& sent) {
  out.emplace_hint(out.end(), request, sent);
  read_count += sent.kind == Kind::read ? 1 : 0;
  written_bytes += sent.bytes;
}

void ClientPacer::Lane::remove(const Sent& sent) {
  read_count -= sent.kind == Kind::read ? 1 : 0;
  written_bytes -= sent.bytes;
}

ClientPacer::Lane* ClientPacer::end(const NodeId& node, RequestId request, bool is_error) {
  const auto lane = lanes_.find(node);
  if (lane == lanes_.end()) return nullptr;
  const auto sent = lane->second.out.find(request);
  if (sent == lane->second.out.end()) return nullptr;
  lane->second.has_failed[static_cast<std::size_t>(sent->second.kind)] = is_error;
  lane->second.remove(sent->second);
  lane->second.out.erase(sent);
  return &lane->second;
}

const ClientPacer::Lane* ClientPacer::find(const NodeId& node) const {
  const auto lane = lanes_.find(node);
  return lane == lanes_.end() ? nullptr : &lane->second;
}

bool ClientPacer::has_room(const NodeId& node) const {
  const Lane* lane = find(node);
  return lane == nullptr ||
         lane->out.size() * kRequestOverheadBytes + payload_bytes(*lane) < lane->window_bytes;
}

bool ClientPacer::is_busy(const NodeId& node) const {
  const Lane* lane = find(node);
  return lane != nullptr && payload_bytes(*lane) >= kBusyBytes;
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

void ClientPacer::note_read_sent(const NodeId& node, RequestId request, Instant deadline) {
  lane(node).add(request, {.deadline = deadline, .kind = Kind::read});
}

void ClientPacer::note_write_sent(const NodeId& node, RequestId request, Instant deadline,
                                  std::size_t bytes) {
  lane(node).add(request, {.deadline = deadline, .bytes = bytes});
}

void ClientPacer::widen(Lane* lane) const {
  if (lane == nullptr) return;
  lane->window_bytes = std::min(lane->window_bytes + kRequestOverheadBytes, window_bytes_);
}

void ClientPacer::note_answered(const NodeId& node, RequestId request,
                                std::optional<std::size_t> answer_bytes) {
  Lane* const lane = end(node, request, false);
  widen(lane);
  if (lane == nullptr || !answer_bytes) return;
  std::size_t& expected = expected_answer_bytes_;
  expected = *answer_bytes > expected ? expected + (*answer_bytes - expected + 1) / 2
                                      : expected - (expected - *answer_bytes) / 8;
}

void ClientPacer::note_refused(const NodeId& node, RequestId request) {
  Lane* const lane = end(node, request, true);
  if (lane == nullptr) return;
  std::size_t& window = lane->window_bytes;
  window = std::max(window - window / 16, std::min(kWindowBytesMin, window_bytes_));
}

std::optional<OperationId> ClientPacer::take_next(Instant now, const NodeId& node) {
  const auto found = lanes_.find(node);
  if (found == lanes_.end() || !has_room(node)) return std::nullopt;
  std::deque<Waiting>& line = found->second.line;
  while (!line.empty() && now >= line.front().deadline) line.pop_front();
  if (line.empty()) return std::nullopt;
  const bool is_newest_first = line.front().is_late(now);
  const OperationId next = (is_newest_first ? line.back() : line.front()).operation;
  is_newest_first ? line.pop_back() : line.pop_front();
  return next;
}

std::vector<OperationId> ClientPacer::take_line(const NodeId& node) {
  std::vector<OperationId> operations;
  const auto found = lanes_.find(node);
  if (found == lanes_.end()) return operations;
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
    std::erase_if(lane.out, [&, &in = lane](const auto& entry) {
      const bool is_lost = now - entry.second.deadline >= kAnswerLostAfter;
      if (is_lost) in.remove(entry.second);
      return is_lost;
    });
  }
}

}  // namespace dynakv
