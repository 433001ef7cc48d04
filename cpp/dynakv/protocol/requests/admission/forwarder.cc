#include "dynakv/protocol/requests/admission/forwarder.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/feed_messages.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

/// Where every owner is stalled, a request does not use up its attempts faster than this.
constexpr Duration kForwardedWaitMin = milliseconds(500);

/// Null for a request that is not relayed.
const Duration* time_left_of_relayed(const Body& request) {
  if (const auto* scan = get_if<ScanRequest>(&request)) return &scan->time_left;
  if (const auto* range = get_if<ItemRangeRequest>(&request)) return &range->head.time_left;
  if (const auto* change = get_if<LayoutChange>(&request)) return &change->time_left;
  if (const auto* feed = get_if<FeedRequest>(&request)) return &feed->time_left;
  return nullptr;
}

}  // namespace

MachineInputs Forwarder::inputs() const {
  return {
      .timers = {TimerKind::forward_deadline}, .waiter = Waiter::forwarder, .keeps_requests = true};
}

void Forwarder::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  const auto at = in_flight_.find(message.id);
  if (at == in_flight_.end() || at->second.owner != from) return;
  if (!at->second.is_relayed) return dispatch(*this, now, {from, message}, out);
  const auto* reply = get_if<LayoutReply>(&message.body);
  if (reply != nullptr && at->second.is_write) layout_heard_ = reply->layout;
  finish(at, std::move(message.body), out);
}

bool Forwarder::relays(const NodeId& from, const Body& request) const {
  if (time_left_of_relayed(request) == nullptr || !peers_.has_layout()) return false;
  const auto* feed = get_if<FeedRequest>(&request);
  const bool is_for_another =
      feed != nullptr ? feed->member != identity_.id() : !peers_.has_member(identity_.id());
  return is_for_another && !peers_.has_member(from) && membership_.find(from) == nullptr;
}

NodeId Forwarder::choose_member() const {
  // The walk begins in this node's datacenter, and a new slot each time spreads the load.
  std::vector<NodeId> members = peers_.walk(static_cast<Slot>(relayed_count_ % kSlotCount));
  for (const Member& member : peers_.layout().members) members.push_back(member.id);
  return peers_.healthiest(members);
}

void Forwarder::relay(Now now, const Origin& client, Body request, Outbox& out) {
  const Duration* time_left = time_left_of_relayed(request);
  DYNAKV_CHECK(time_left != nullptr);
  if (in_flight_.size() >= kRelayedCountMax) {
    return out.answer(client, refused(ErrorCode::overloaded,
                                      "this node has too many requests in flight at other nodes; "
                                      "try another node"));
  }
  const auto* feed = get_if<FeedRequest>(&request);
  if (feed != nullptr && !(peers_.has_member(feed->member) && peers_.is_usable(feed->member))) {
    return out.answer(client, refused(ErrorCode::no_nodes_available, "the member is down"));
  }
  const NodeId member = feed != nullptr ? feed->member : choose_member();
  if (member.is_nil()) {
    return out.answer(client, refused(ErrorCode::quorum_unavailable,
                                      "this node is not a member and cannot reach one; nothing was "
                                      "applied; try another node"));
  }
  ++relayed_count_;
  auto& [id, flight] =
      *begin(now, client, member, std::clamp(*time_left, Duration{}, kRelayedTimeoutMax), out);
  flight.is_relayed = true;
  flight.is_write = holds_alternative<LayoutChange>(request);
  flight.movable_at = flight.is_write ? Instant::far_future() : now.steady + kForwardedWaitMin;
  out.send(member, id, std::move(request));
}

Forwarder::Flights::iterator Forwarder::begin(Now now, const Origin& client, const NodeId& to,
                                              Duration time_left, Outbox& out) {
  const auto at = in_flight_.add(ids_.next(identity_.progress()), client, now.steady + time_left);
  at->second.owner = to;
  at->second.sent_at = now.steady;
  in_flight_.wake(at, at->second.deadline(), out);
  return at;
}

NodeId Forwarder::choose_owner(const Route& route) const {
  if (!route.forward_to.is_nil()) return route.forward_to;
  const NodeId owner = peers_.healthiest(route.owners);
  if (!owner.is_nil() || !route.is_sloppy) return owner;
  // In a sloppy quorum a fallback may coordinate where no owner can be reached.
  return peers_.healthiest(route.fallbacks);
}

void Forwarder::handle_request(Now now, RoutedRequest&& request, Outbox& out) {
  const NodeId owner = choose_owner(request.route);
  sometimes(Sometimes::request_forwarded);
  sometimes(Sometimes::forward_found_no_owner, owner.is_nil());
  if (owner.is_nil()) {
    return out.answer(request.origin(),
                      refused(ErrorCode::quorum_unavailable,
                              "this node is not an owner of the key and cannot reach one; nothing "
                              "was applied; try another node"));
  }
  forward(now, request.origin(), std::move(request.message.body), {owner, request.route.slot()},
          request.route.bucket.is_strong(), out);
}

void Forwarder::forward(Now now, const Origin& client, Body&& request, const ForwardTarget& to,
                        bool is_strong, Outbox& out) {
  const NodeId& owner = to.node;
  RequestHead& head = *data_head_of(request);
  head.forwarded = !to.is_relay;
  auto* write = get_if<WriteRequest>(&request);
  Instant movable_at =
      head.may_move || is_strong ? now.steady + kForwardedWaitMin : Instant::far_future();
  if (write != nullptr && write->has_deadline) {
    const Instant deadline = local_deadline(write->deadline, now);
    write->deadline = clocks_.deadline_at(owner, deadline);
    if (!is_strong) movable_at = std::max(movable_at, deadline);
  }
  auto& [flight_id, flight] = *begin(now, client, owner, head.time_left, out);
  flight.is_write = write != nullptr && !write->is_read_only;
  flight.is_strong = is_strong;
  flight.is_waiter = write != nullptr && wait_time_of(*write) > Duration{} &&
                     waiter_count_ < strong::kWaiterCountMax;
  flight.slot = to.slot;
  flight.movable_at = movable_at;
  flight.delegated_key = to.delegated_key;
  if (to.delegated_key != 0) {
    head.is_delegated = true;
    ++delegates_.try_emplace(to.delegated_key, Delegate{owner}).first->second.write_count;
  }
  waiter_count_ += flight.is_waiter ? 1 : 0;
  if (flight.is_waiter && write->kind == WriteKind::lock && write->ticket.client != 0) {
    WriteRequest& withdrawal = withdrawals_.emplace(flight_id, *write).first->second;
    withdrawal.value = strong::encode_lock_request(strong::kLockWithdrawal);
    withdrawal.ticket.is_retry = true;
  }
  out.send(owner, flight_id, std::move(request));
  out.allow_early();
}

NodeId Forwarder::delegate_of(std::uint64_t key) const {
  const auto at = delegates_.find(key);
  return at != delegates_.end() ? at->second.node : NodeId{};
}

bool Forwarder::report_waits(Instant now, NodeHealth& health) const {
  for (const auto& [id, flight] : in_flight_) {
    const Duration wait = flight.is_waiter ? strong::kWaitSlice : Duration{};
    health.note_waiting(now, flight.owner, flight.sent_at + wait);
  }
  return !in_flight_.empty();
}

void Forwarder::withdraw_waits_of(const NodeId& client, Outbox& out) {
  for (auto at = withdrawals_.begin(); at != withdrawals_.end();) {
    const auto current = at++;
    const Flight& flight = in_flight_.find(current->first)->second;
    if (flight.client != client) continue;
    out.send(flight.owner, ids_.next(identity_.progress()), std::move(current->second));
    out.allow_early();
    withdrawals_.erase(current);
  }
}

void Forwarder::pass_back(const Origin& from, Body reply, Outbox& out) {
  if (finish(in_flight_.find(from.request), std::move(reply), out)) out.allow_early();
}

bool Forwarder::finish(Flights::iterator flight, Body reply, Outbox& out) {
  waiter_count_ -= flight->second.is_waiter ? 1 : 0;
  if (flight->second.is_waiter) withdrawals_.erase(flight->first);
  if (const std::uint64_t key = flight->second.delegated_key;
      key != 0 && --delegates_.at(key).write_count == 0) {
    delegates_.erase(key);
  }
  const bool has_client = !flight->second.client.is_nil();
  has_client ? in_flight_.finish(flight, std::move(reply), out)
             : static_cast<void>(in_flight_.withdraw(flight));
  return has_client;
}

void Forwarder::handle_message(Now, const Origin& from, GetReply reply, Outbox& out) {
  pass_back(from, std::move(reply), out);
}

void Forwarder::handle_message(Now, const Origin& from, WriteReply reply, Outbox& out) {
  pass_back(from, std::move(reply), out);
}

void Forwarder::handle_message(Now now, const Origin& from, ErrorReply reply, Outbox& out) {
  const auto at = in_flight_.find(from.request);
  if (RecentRefusals::is_reason(reply.error.code)) {
    if (at->second.is_strong) health_.note_refusal(now.steady, from.node, at->second.slot);
    health_.doubt(now.steady, from.node);
  }
  pass_back(from, std::move(reply), out);
}

void Forwarder::handle_message(Now now, const Origin& from, const ClockReading& reading,
                               Outbox& out) {
  clocks_.note(from.node, reading, now.steady);
  // Only the client knows whether the request is still wanted. It states deadlines in this clock.
  pass_back(from, ClockReading::of(now), out);
}

void Forwarder::handle_peer_down(Now, const NodeId& peer, Outbox& out) {
  clocks_.forget(peer);
  in_flight_.for_each([&](auto at) {
    if (at->second.owner != peer) return;
    sometimes(Sometimes::forward_lost_owner);
    fail_flight(at, "the connection to the owner was lost", out);
  });
}

void Forwarder::give_up_stalled(Instant now, Outbox& out) {
  if (peers_.suspects().empty() && !peers_.has_sick()) return;
  in_flight_.for_each([&](auto at) {
    const NodeId& owner = at->second.owner;
    if (now < at->second.movable_at || peers_.is_transferring(now, owner)) return;
    if (!peers_.is_suspect(owner) && !peers_.is_stalled(owner)) return;
    fail_flight(at, "the owner is unresponsive", out);
  });
}

void Forwarder::handle_timer(Now now, TimerId, Outbox& out) {
  in_flight_.for_each_due(now.steady, out, [&](auto at) {
    sometimes(Sometimes::forward_timed_out);
    fail_flight(at, "the owner did not answer in time", out);
  });
}

void Forwarder::fail_flight(Flights::iterator flight, const char* reason, Outbox& out) {
  const Flight& lost = flight->second;
  ErrorReply reply =
      refused(ErrorCode::quorum_timeout,
              std::string(reason) + (lost.is_write ? "; the write may have been applied" : ""));
  reply.in_doubt = lost.is_write;
  reply.node_errors.push_back({lost.owner, ErrorCode::no_nodes_available});
  finish(flight, std::move(reply), out);
}

}  // namespace dynakv
