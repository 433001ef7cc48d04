#include "dynakv/node/frontend/peer_calls.h"

#include <algorithm>
#include <exception>

#include "dynakv/protocol/messages/replication/peer_call_messages.h"

namespace dynakv {

bool PeerCalls::Call::await_suspend(std::coroutine_handle<> caller) {
  ShortList<NodeId> peers = calls_.network_.peers();
  const auto is_other = [this](const NodeId& peer) { return !only_.is_nil() && peer != only_; };
  peers.erase(std::remove_if(peers.begin(), peers.end(), is_other), peers.end());
  if (peers.empty()) return false;
  for (const NodeId& peer : peers) {
    if (!calls_.network_.is_suspect(peer)) awaited_.push_back(peer);
  }
  const RequestId id{++calls_.call_count_};
  calls_.network_.send(Send(std::move(peers), id, PeerCall{Bytes(payload_)}));
  if (awaited_.empty()) return false;
  caller_ = caller;
  deadline_ = calls_.now_.steady + kPeerCallTimeout;
  calls_.open_.emplace(id, this);
  return true;
}

Bytes PeerCalls::answer(BytesView payload) const {
  try {
    return handler_ ? handler_(payload) : Bytes();
  } catch (const std::exception&) {
    return {};
  }
}

void PeerCalls::handle_answer(const Origin& from, Bytes payload) {
  const auto call = open_.find(from.request);
  if (call == open_.end() || std::ranges::count(call->second->awaited_, from.node) == 0) return;
  if (!payload.empty()) call->second->answers_.push_back(std::move(payload));
  stop_awaiting(call, from.node);
}

void PeerCalls::handle_peer_down(const NodeId& peer) {
  for (auto call = open_.begin(); call != open_.end();) stop_awaiting(call++, peer);
}

void PeerCalls::stop_awaiting(Calls::iterator call, const NodeId& peer) {
  ShortList<NodeId>& awaited = call->second->awaited_;
  awaited.erase(std::remove(awaited.begin(), awaited.end(), peer), awaited.end());
  if (!awaited.empty()) return;
  ended_.push_back(call->second);
  open_.erase(call);
}

void PeerCalls::advance() {
  while (next_timer() <= now_.steady) ended_.push_back(open_.extract(open_.begin()).mapped());
  for (Call* call : std::exchange(ended_, {})) call->caller_.resume();
}

Instant PeerCalls::next_timer() const {
  return open_.empty() ? Instant::far_future() : open_.begin()->second->deadline_;
}

}  // namespace dynakv
