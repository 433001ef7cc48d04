#include "dynakv/sim/cluster/shared_link.h"

#include <algorithm>
#include <vector>

#include "dynakv/protocol/messages/membership/health_messages.h"

namespace dynakv {
namespace {

/// A turn is one packet, or 2 ms of a fast link.
constexpr std::int64_t kTurnBytesMin = 1500;
constexpr std::int64_t kTurnsPerSecondMax = 500;

}  // namespace

void SharedLink::send(Connection connection, Frame frame) {
  Queue& queue = queues_[connection];
  (frame.is_bulk ? queue.bulk : queue.urgent).push_back(std::move(frame));
  if (!is_busy_) transmit();
}

void SharedLink::transmit() {
  is_busy_ = !queues_.empty();
  if (!is_busy_) return;
  auto next = queues_.upper_bound(last_served_);
  if (next == queues_.end()) next = queues_.begin();
  last_served_ = next->first;
  Queue& queue = next->second;
  const auto turn_bytes =
      static_cast<std::size_t>(std::max(kTurnBytesMin, bytes_per_second_ / kTurnsPerSecondMax));
  std::size_t used = 0;
  std::vector<Frame> sent;
  for (std::deque<Frame>* frames : {&queue.urgent, &queue.bulk}) {
    for (; !frames->empty(); frames->pop_front()) {
      const std::size_t part = std::min(frames->front().bytes, turn_bytes - used);
      used += part;
      frames->front().bytes -= part;
      if (frames->front().bytes != 0) break;
      sent.push_back(std::move(frames->front()));
    }
  }
  const Instant now = events_.now();
  if (queue.urgent.empty() && queue.bulk.empty()) {
    queues_.erase(next);
  } else if (queue.notice_at == Instant::far_future()) {
    queue.notice_at = now + TransferNotice::kFirstAfter;
  } else if (now >= queue.notice_at) {
    queue.notice_at = now + TransferNotice::kInterval;
    on_transfer_(last_served_);
  }
  const Duration time = seconds(static_cast<std::int64_t>(used)) / bytes_per_second_;
  events_.schedule_in(std::max(time, Duration{1}), [this, sent = std::move(sent)] {
    for (const Frame& frame : sent) frame.on_sent();
    transmit();
  });
}

std::size_t SharedLink::queued_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [connection, queue] : queues_) {
    for (const Frame& frame : queue.urgent) bytes += frame.bytes;
    for (const Frame& frame : queue.bulk) bytes += frame.bytes;
  }
  return bytes;
}

}  // namespace dynakv
