#include "dynakv/protocol/membership/member_relay.h"

#include <algorithm>

#include "dynakv/base/check.h"
#include "dynakv/protocol/messages/item_range_messages.h"
#include "dynakv/protocol/messages/layout_messages.h"
#include "dynakv/protocol/messages/scan_messages.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

/// Null for a request that is not relayed.
const Duration* time_left_of_relayed(const Body& request) {
  if (const auto* scan = get_if<ScanRequest>(&request)) return &scan->time_left;
  if (const auto* range = get_if<ItemRangeRequest>(&request)) return &range->head.time_left;
  if (const auto* change = get_if<LayoutChange>(&request)) return &change->time_left;
  return nullptr;
}

}  // namespace

MachineInputs MemberRelay::inputs() const {
  return {.timers = {TimerKind::relay_deadline},
          .waiter = Waiter::member_relay,
          .keeps_requests = true};
}

bool MemberRelay::takes(const NodeId& from, const Body& request) const {
  return time_left_of_relayed(request) != nullptr && view_.has_layout() &&
         !view_.has_member(identity_.id()) && !view_.has_member(from) &&
         membership_.find(from) == nullptr;
}

NodeId MemberRelay::choose_member() {
  // The walk begins in this node's datacenter, and a new slot each time spreads the load.
  const NodeId near =
      view_.first_usable(view_.walk(static_cast<Slot>(relayed_count_ % kSlotCount)));
  if (!near.is_nil()) return near;
  for (const Member& member : view_.layout().members) {
    if (view_.is_usable(member.id)) return member.id;
  }
  return {};
}

void MemberRelay::relay(Now now, const Origin& from, Body request, Outbox& out) {
  const Duration* time_left = time_left_of_relayed(request);
  DYNAKV_CHECK(time_left != nullptr);
  if (pending_.size() >= kRequestCountMax) {
    return out.answer(from, refused(ErrorCode::overloaded,
                                    "this node is not a member, and has too many requests in "
                                    "flight at the members; try another node"));
  }
  const NodeId member = choose_member();
  if (member.is_nil()) {
    return out.answer(from, refused(ErrorCode::quorum_unavailable,
                                    "this node is not a member and cannot reach one; nothing was "
                                    "applied; try another node"));
  }
  ++relayed_count_;
  const Instant deadline = now.steady + std::clamp(*time_left, Duration{}, kTimeoutMax);
  const RequestId id = ids_.next(identity_.progress());
  pending_.emplace(id, Pending{from, member, deadline, holds_alternative<LayoutChange>(request)});
  deadlines_.add(deadline, id, out);
  out.send(member, id, std::move(request));
}

void MemberRelay::handle_message(Now, const NodeId& from, Message&& message, Outbox& out) {
  const auto request = pending_.find(message.id);
  if (request == pending_.end() || request->second.member != from) return;
  const auto* reply = get_if<LayoutReply>(&message.body);
  if (reply != nullptr && request->second.is_change) layout_heard_ = reply->layout;
  finish(request, std::move(message.body), out);
}

void MemberRelay::handle_peer_down(Now, const NodeId& peer, Outbox& out) {
  for (auto at = pending_.begin(); at != pending_.end();) {
    const auto request = at++;
    if (request->second.member != peer) continue;
    fail_request(request, "the connection to the coordinating member was lost", out);
  }
}

void MemberRelay::handle_timer(Now now, TimerId, Outbox& out) {
  for (const RequestId id : deadlines_.take_expired(now.steady, out)) {
    const auto request = pending_.find(id);
    if (request == pending_.end()) continue;
    fail_request(request, "the coordinating member did not answer in time", out);
  }
}

void MemberRelay::fail_request(Requests::iterator request, const char* reason, Outbox& out) {
  ErrorReply reply = refused(ErrorCode::quorum_timeout, reason);
  reply.in_doubt = request->second.is_change;
  finish(request, std::move(reply), out);
}

void MemberRelay::finish(Requests::iterator request, Body reply, Outbox& out) {
  out.answer(request->second.client, std::move(reply));
  deadlines_.remove(request->second.deadline, request->first);
  pending_.erase(request);
}

}  // namespace dynakv
