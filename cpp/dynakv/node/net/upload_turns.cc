#include "dynakv/node/net/upload_turns.h"

#include <algorithm>

namespace dynakv {

bool UploadTurns::must_wait(Instant now, ConnectionId connection,
                            const FrameReader::Unfinished& message, std::size_t kept_bytes) {
  const bool is_in_parts = message.length == 0;
  if (!is_in_parts && message.length < kLargeRequestBytes) return false;
  Sender& sender = senders_[connection];
  if (line_.contains({sender.finish, connection})) return true;
  if (std::exchange(sender.request, message.id) == message.id) {
    if (is_in_parts) sender.parts_bytes = kept_bytes;
    return false;
  }
  const std::size_t guess =
      sender.parts_bytes != 0 ? sender.parts_bytes : AdmissionOptions().value_bytes_max;
  sender.bytes = is_in_parts ? std::max(guess, kFrameBodyBytesMax) : message.length;
  if (sender.bytes >= kHugeMessageBytes) sender.is_bystander_from = now + kHugeSenderTime;
  sender.finish = std::max(sender.finish, served_) + sender.bytes;
  if (line_.empty() && has_room_for(now, sender.bytes)) {
    grant(now, connection);
    return false;
  }
  sender.waits_since = now;
  line_.emplace(sender.finish, connection);
  arrivals_.emplace(now, connection);
  ++delayed_count_;
  return true;
}

bool UploadTurns::follow(Instant now, ConnectionId connection, const UploadProgress& progress) {
  const bool is_large = progress.bytes >= kLargeFrontendRequestBytes;
  const RequestId request{progress.number};
  if (has_waited_long(connection) && (!is_large || senders_.at(connection).request != request)) {
    long_waits_.erase(connection);
  }
  std::erase_if(turns_, [&](const Turn& turn) {
    return turn.connection == connection &&
           (is_large ? turn.request != request : !progress.is_serving);
  });
  const std::size_t length = progress.is_size_known ? progress.bytes : 0;
  return is_large && must_wait(now, connection, {request, length}, progress.bytes);
}

bool UploadTurns::has_room_for(Instant now, std::size_t bytes) {
  std::erase_if(turns_, [&](const Turn& turn) {
    return turn.ends_at <= now || turn.ends_at_spare_time <= spare_time_;
  });
  if (lacks_memory_ && lacks_memory_(bytes)) return false;
  for (const Turn& turn : turns_) bytes += turn.bytes;
  return turns_.empty() || bytes <= kUploadWindowBytes;
}

void UploadTurns::grant(Instant now, ConnectionId connection) {
  Sender& sender = senders_.at(connection);
  if (sender.bytes >= kHugeMessageBytes) {
    sender.huge_request = sender.request;
    sender.granted_at = now;
    backoff_.note_turn(now);
  }
  line_.erase({sender.finish, connection});
  arrivals_.erase({sender.waits_since, connection});
  served_ = std::max(served_, sender.finish - sender.bytes);
  turns_.push_back({connection, sender.request.value_or(RequestId{}), sender.bytes, now + kLease,
                    spare_time_ + kSpareLease});
}

std::optional<ConnectionId> UploadTurns::take_granted(Instant now) {
  if (line_.empty()) return std::nullopt;
  looked_at_ = now;
  const bool is_overdue = now - arrivals_.begin()->first >= wait_max_;
  const ConnectionId next = is_overdue ? arrivals_.begin()->second : line_.begin()->second;
  const std::size_t bytes = senders_.at(next).bytes;
  const bool is_paused = bytes >= kHugeMessageBytes && backoff_.is_pausing(now);
  if ((!has_room_for(now, bytes) || is_paused) && !is_overdue) return std::nullopt;
  if (now - senders_.at(next).waits_since >= kLongWait) long_waits_.insert(next);
  grant(now, next);
  return next;
}

void UploadTurns::note_reply(Instant now, ConnectionId connection, RequestId request) {
  const auto sender = senders_.find(connection);
  if (sender == senders_.end() || now >= sender->second.is_bystander_from) {
    backoff_.note_bystander(now);
  } else if (sender->second.huge_request == request) {
    backoff_.note_own_value(now, now - sender->second.granted_at);
  }
  std::erase_if(turns_, [&](const Turn& turn) {
    return turn.connection == connection && turn.request == request;
  });
}

void UploadTurns::forget(ConnectionId connection) {
  const auto at = senders_.find(connection);
  if (at == senders_.end()) return;
  line_.erase({at->second.finish, connection});
  arrivals_.erase({at->second.waits_since, connection});
  senders_.erase(at);
  long_waits_.erase(connection);
  std::erase_if(turns_, [&](const Turn& turn) { return turn.connection == connection; });
}

std::vector<ConnectionId> UploadTurns::waiting() const {
  std::vector<ConnectionId> connections;
  connections.reserve(line_.size());
  for (const auto& [finish, connection] : line_) connections.push_back(connection);
  return connections;
}

}  // namespace dynakv
