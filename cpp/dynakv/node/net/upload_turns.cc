#include "dynakv/node/net/upload_turns.h"

#include <algorithm>

namespace dynakv {
namespace {

/// The least window while a request has used half of its time. Writers gather at the slowest node,
/// which must then take a larger share of the owners' time, or they would time out.
constexpr std::size_t kLateWindowBytes = kUploadWindowBytes / 3;

}  // namespace

bool UploadTurns::must_wait(Instant now, ConnectionId connection,
                            const FrameReader::Unfinished& message, std::size_t kept_bytes) {
  const bool is_in_parts = message.length == 0;
  if (!is_in_parts && message.length < kLargeRequestBytes) return false;
  Sender& sender = senders_[connection];
  if (line_.contains({sender.finish, connection})) return true;
  if (std::exchange(is_in_parts ? sender.parts_request : sender.request, message.id) ==
      message.id) {
    if (is_in_parts) sender.parts_bytes = kept_bytes;
    return false;
  }
  sender.request = message.id;
  const std::size_t guess =
      sender.parts_bytes != 0 ? sender.parts_bytes : AdmissionOptions().value_bytes_max;
  sender.bytes = is_in_parts ? std::max(guess, kFrameBodyBytesMax) : message.length;
  const Duration sent_for = kSenderTimePerKib * static_cast<std::int64_t>(sender.bytes >> 10);
  sender.is_bystander_from =
      std::min(std::max(sender.is_bystander_from, now) + sent_for, now + kSenderTime);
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
  if (!is_large && progress.is_serving) note_if_bystander(now, connection);
  auto turn = turns_.lower_bound({connection, {}});
  while (turn != turns_.end() && turn->first.first == connection) {
    const bool has_ended = is_large ? turn->first.second != request : !progress.is_serving;
    turn = has_ended ? end_turn(now, turn) : std::next(turn);
  }
  const std::size_t length = progress.is_size_known ? progress.bytes : 0;
  return is_large && must_wait(now, connection, {request, length}, progress.bytes);
}

UploadTurns::Turns::iterator UploadTurns::end_turn(Instant now, Turns::iterator turn) {
  const auto& [bytes, granted_at, spare_time_before] = turn->second;
  const Duration took = std::min(now - granted_at, kLease);
  window_.note_turn(now, bytes, took, std::max(took - (spare_time_ - spare_time_before), {}));
  turn_bytes_ -= bytes;
  return turns_.erase(turn);
}

bool UploadTurns::has_room_for(Instant now, std::size_t bytes) {
  if (now >= lease_check_at_ || spare_time_ >= lease_check_spare_time_) {
    lease_check_at_ = now + kLease;
    lease_check_spare_time_ = spare_time_ + kSpareLease;
    for (auto turn = turns_.begin(); turn != turns_.end();) {
      const Instant end = turn->second.granted_at + kLease;
      const Duration spare_end = turn->second.spare_time_before + kSpareLease;
      if (end <= now || spare_end <= spare_time_) {
        turn = end_turn(now, turn);
        continue;
      }
      lease_check_at_ = std::min(lease_check_at_, end);
      lease_check_spare_time_ = std::min(lease_check_spare_time_, spare_end);
      ++turn;
    }
  }
  if (lacks_memory_ && lacks_memory_(bytes)) return false;
  return turns_.empty() || turn_bytes_ + bytes <= window_bytes(now);
}

std::size_t UploadTurns::window_bytes(Instant now) const {
  const bool is_late = !arrivals_.empty() && now - arrivals_.begin()->first >= wait_max_ / 2;
  return std::max(window_.bytes(now), is_late ? kLateWindowBytes : 0);
}

void UploadTurns::grant(Instant now, ConnectionId connection) {
  Sender& sender = senders_.at(connection);
  // Otherwise clients that come from other nodes would all pass one that has just had a turn.
  if (!line_.empty()) served_ += sender.bytes / line_.size();
  line_.erase({sender.finish, connection});
  arrivals_.erase({sender.waits_since, connection});
  served_ = std::max(served_, sender.finish - sender.bytes);
  const Turn turn{sender.bytes, now, spare_time_};
  if (turns_.try_emplace({connection, sender.request.value_or(RequestId{})}, turn).second) {
    turn_bytes_ += sender.bytes;
  }
}

std::optional<ConnectionId> UploadTurns::take_granted(Instant now) {
  if (line_.empty()) return std::nullopt;
  looked_at_ = now;
  const bool is_overdue = now - arrivals_.begin()->first >= wait_max_;
  const ConnectionId next = is_overdue ? arrivals_.begin()->second : line_.begin()->second;
  const std::size_t bytes = senders_.at(next).bytes;
  const bool has_room = has_room_for(now, bytes);
  const bool is_paused = bytes > window_bytes(now) && now < window_.pause_end();
  if ((!has_room || is_paused) && !is_overdue) return std::nullopt;
  if (now - senders_.at(next).waits_since >= kLongWait) long_waits_.insert(next);
  grant(now, next);
  return next;
}

void UploadTurns::note_if_bystander(Instant now, ConnectionId connection) {
  const auto sender = senders_.find(connection);
  if (sender == senders_.end() || now >= sender->second.is_bystander_from) {
    window_.note_bystander(now);
  }
}

void UploadTurns::note_reply(Instant now, ConnectionId connection, RequestId request) {
  const auto turn = turns_.find({connection, request});
  if (turn == turns_.end()) return note_if_bystander(now, connection);
  end_turn(now, turn);
}

void UploadTurns::forget(ConnectionId connection) {
  const auto at = senders_.find(connection);
  if (at == senders_.end()) return;
  line_.erase({at->second.finish, connection});
  arrivals_.erase({at->second.waits_since, connection});
  senders_.erase(at);
  long_waits_.erase(connection);
  auto turn = turns_.lower_bound({connection, {}});
  for (; turn != turns_.end() && turn->first.first == connection; turn = turns_.erase(turn)) {
    turn_bytes_ -= turn->second.bytes;
  }
}

std::vector<ConnectionId> UploadTurns::waiting() const {
  std::vector<ConnectionId> connections;
  connections.reserve(line_.size());
  for (const auto& [finish, connection] : line_) connections.push_back(connection);
  return connections;
}

}  // namespace dynakv
