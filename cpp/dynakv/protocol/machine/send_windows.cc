#include "dynakv/protocol/machine/send_windows.h"

#include <algorithm>

#include "dynakv/base/check.h"

namespace dynakv {
namespace {

/// For a message's header, envelope and reply.
constexpr std::size_t kSentOverheadBytes = 256;
constexpr Duration kLossSweepInterval = seconds(1);

}  // namespace

bool SendWindows::has_room(Instant now, const NodeId& peer) {
  drop_lost(now);
  if (bytes_ / kFullWindowsMax >= bytes_max_) return false;
  const auto at = links_.find(peer);
  return at == links_.end() || at->second.bytes < std::min(at->second.window.bytes(), bytes_max_);
}

void SendWindows::note_sent(Instant now, const Origin& message, std::size_t bytes) {
  drop_lost(now);
  Link& link = links_[message.node];
  bytes += kSentOverheadBytes;
  if (!link.sent.emplace(message.request, Sent{now, bytes}).second) return;
  link.bytes += bytes;
  bytes_ += bytes;
}

void SendWindows::take_answer(Instant now, const Origin& message) {
  const auto at = links_.find(message.node);
  if (at == links_.end()) return;
  Link& link = at->second;
  const auto answered = link.sent.extract(message.request);
  if (answered.empty()) return;
  const Sent& sent = answered.mapped();
  link.window.note_answer(sent.bytes, now - sent.at, link.bytes);
  link.answered_at = now;
  link.reached = std::max(link.reached, sent.at);
  link.bytes -= sent.bytes;
  bytes_ -= sent.bytes;
  DYNAKV_CHECK(link.sent.empty() == (link.bytes == 0));
}

void SendWindows::forget(const NodeId& peer) {
  if (const auto link = links_.extract(peer)) bytes_ -= link.mapped().bytes;
}

void SendWindows::drop_lost(Instant now) {
  if (now < next_sweep_) return;
  next_sweep_ = now + kLossSweepInterval;
  for (auto& to : links_) {
    Link& link = to.second;
    std::erase_if(link.sent, [&](const auto& each) {
      if (is_in_transit(now, to, each.second, kLostAfter)) return false;
      link.window.note_loss();
      link.bytes -= each.second.bytes;
      bytes_ -= each.second.bytes;
      return true;
    });
  }
}

bool SendWindows::is_in_transit(Instant now, const Origin& message, Duration timeout) const {
  const auto to = links_.find(message.node);
  if (to == links_.end()) return false;
  const auto sent = to->second.sent.find(message.request);
  return sent != to->second.sent.end() && is_in_transit(now, *to, sent->second, timeout);
}

bool SendWindows::is_in_transit(Instant now, const Links::value_type& to, const Sent& sent,
                                Duration timeout) const {
  const auto& [peer, link] = to;
  const Duration expected = link.window.delay();
  if (now - sent.at < std::max(timeout, expected + std::min(expected, kLostAfter))) return true;
  // A later message has overtaken it.
  if (link.reached > sent.at) return false;
  const Instant progress_at = std::max(sent.at, link.answered_at);
  return now - progress_at < timeout || peers_.may_be_in_transit(now, peer, progress_at);
}

Duration SendWindows::round_trip(const NodeId& peer) const {
  const auto at = links_.find(peer);
  return at == links_.end() ? Duration{} : at->second.window.round_trip();
}

Duration SendWindows::oldest_age(Instant now, const NodeId& peer, Duration timeout) const {
  Duration oldest;
  const auto to = links_.find(peer);
  if (to == links_.end()) return oldest;
  for (const auto& [id, sent] : to->second.sent) {
    if (now - sent.at > oldest && is_in_transit(now, *to, sent, timeout)) {
      oldest = now - sent.at;
    }
  }
  return oldest;
}

}  // namespace dynakv
