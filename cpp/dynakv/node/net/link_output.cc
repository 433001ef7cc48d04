#include "dynakv/node/net/link_output.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/machine/effect_queue.h"
#include "dynakv/protocol/messages/any_message.h"

namespace dynakv {

bool LinkOutput::send(Instant now, std::span<const NodeId> to, const Message& message) {
  const bool is_distant_bulk =
      has_distant_peers_ && is_bulk(message.body) &&
      std::ranges::any_of(to, [this](const NodeId& peer) { return peers_.is_distant(peer); });
  // The usual case: straight into the connection's buffer.
  const std::size_t bytes = message_bytes(message.body);
  if (to.size() == 1 && !is_distant_bulk && bytes < kPartBytes) {
    Bytes* out = buffer_of(now, to.front());
    if (out == nullptr) ++missed_count_;
    return out == nullptr ||
           encode_message(message, *out, message_bytes_max_, peers_.version_with(to.front()));
  }
  // All understand the lowest.
  std::uint8_t version = peers_.own_version();
  for (const NodeId& peer : to) version = std::min(version, peers_.version_with(peer));
  frame_.clear();
  // With the headers of its parts, and its other fields.
  frame_.reserve(bytes + bytes / 1024);
  if (!encode_message(message, frame_, message_bytes_max_, version)) return false;
  std::shared_ptr<const Bytes> small_parts;
  if (is_distant_bulk) {
    small_parts = std::make_shared<const Bytes>(in_small_parts(frame_));
  }
  std::shared_ptr<const Bytes> in_parts;
  if (frame_.size() > kFrameBytesMax) {
    in_parts = std::make_shared<const Bytes>(std::exchange(frame_, {}));
  }
  for (const NodeId& peer : to) {
    if (small_parts != nullptr && peers_.is_distant(peer)) {
      send_in_parts(now, peer, small_parts, kFrameHeaderBytes + kSmallPartBytes);
    } else if (in_parts != nullptr) {
      send_in_parts(now, peer, in_parts, kPartFrameBytes);
    } else if (Bytes* out = buffer_of(now, peer)) {
      out->append(frame_);
    } else {
      ++missed_count_;
    }
  }
  return true;
}

void LinkOutput::send_in_parts(Instant now, const NodeId& peer,
                               const std::shared_ptr<const Bytes>& frames, std::size_t part_bytes) {
  const ConnectionId connection = peers_.outgoing(peer);
  if (connection == ConnectionId{}) {
    ++missed_count_;
  } else if (Bytes* elsewhere = faults_.divert(peer, now)) {
    elsewhere->append(*frames);
  } else {
    transport_.append_in_parts(connection, frames, part_bytes);
  }
}

Bytes* LinkOutput::buffer_of(Instant now, const NodeId& peer) {
  const ConnectionId connection = peers_.outgoing(peer);
  if (connection == ConnectionId{}) return nullptr;
  if (Bytes* elsewhere = faults_.divert(peer, now)) return elsewhere;
  return transport_.output(connection);
}

void LinkOutput::answer(ConnectionId connection, const NodeId& peer, const Message& message) {
  Bytes* out = transport_.output(connection);
  if (out == nullptr) return;
  (void)encode_message(message, *out, message_bytes_max_, peers_.version_with(peer));
}

void LinkOutput::send_delayed(Instant now) {
  while (auto late = faults_.take_due(now)) {
    const std::size_t size = late->frame.size();
    if (size == 0 || peers_.find(late->peer) == nullptr) continue;
    // It may have parts, which must not come between those of another message.
    transport_.append_in_parts(peers_.outgoing(late->peer),
                               std::make_shared<const Bytes>(std::move(late->frame)), size);
  }
}

void LinkOutput::note_distant(ConnectionId connection) {
  has_distant_peers_ = true;
  transport_.limit_system_queue(connection, 2 * kSmallPartBytes);
}

}  // namespace dynakv
