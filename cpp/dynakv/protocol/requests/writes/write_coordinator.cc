#include "dynakv/protocol/requests/writes/write_coordinator.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/spare_blocks.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/membership/node_health.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/messages/membership/health_messages.h"
#include "dynakv/protocol/messages/replication/multi_put_messages.h"
#include "dynakv/protocol/requests/writes/typed_write.h"
#include "dynakv/protocol/routing/peer_clocks.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv {

MachineInputs WriteCoordinator::inputs() const {
  return {.timers = {TimerKind::write_deadline, TimerKind::progress_notice},
          .waiter = Waiter::write_coordinator,
          .requests = {kKindOf<WriteRequest>},
          .keeps_requests = true};
}

void WriteCoordinator::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void WriteCoordinator::add_keys_in_flight(KeySet& keys) const {
  for (const auto& [id, flight] : in_flight_) keys.insert(context_scope(flight.write.key()));
}

bool WriteCoordinator::report_waits(Instant now, NodeHealth& health) const {
  in_flight_.for_oldest([&](const Flight& flight) {
    const Instant since = flight.deadline() - flight.write.request.head.time_left;
    if (now - since < NodeHealth::kOverdueAfter) return;
    const auto report = [&](const auto& nodes) {
      for (const NodeId& node : nodes) health.note_waiting(now, node, since);
    };
    if (flight.reading) report(flight.reading->answers().owners_pending());
    report(flight.copies.progress().waiting_nodes());
  });
  return !in_flight_.empty();
}

bool WriteCoordinator::has_write_unknown_to(const NodeId& owner, const KeyRef& key) const {
  bool is_found = false;
  in_flight_.for_newest([&](const Flight& flight) {
    const KeyRef its = flight.write.key();
    if (flight.is_replied() || its.key != key.key || its.bucket != key.bucket) return;
    is_found =
        is_found || flight.reading || !flight.copies.progress().owner_awaited_at(owner).is_nil();
  });
  return is_found;
}

void WriteCoordinator::add_to(Counters& counters) const {
  counters["hints_made"] += shared_.hinted_count;
  counters["unmarked_retries"] += attempts_.unmarked_count();
}

void WriteCoordinator::handle_request(Now now, RoutedRequest&& routed, Outbox& out) {
  auto& request = get_as<WriteRequest>(routed.message.body);
  const NodeId& self = identity_.id();
  auto planned = WritePlanner{self, peers_}.plan(now, request, routed.route);
  if (auto* refusal = get_if<ErrorReply>(&planned)) {
    return out.answer(routed.origin(), std::move(*refusal));
  }
  const WritePlan& plan = std::get<WritePlan>(planned);
  LocalWrite local(local_needs_, routed.route.is_holder(self));
  const RequestId flight_id = ids_.next(identity_.progress());
  // With its list node. A larger flight would cost each put a call of malloc, 7 % of its work.
  static_assert(sizeof(Flight) + 32 <= SpareBlocks::kBlockBytesMax);
  const auto at = in_flight_.add(flight_id, now, routed.origin(), flight_id, std::move(request),
                                 std::move(routed.route), std::move(local), shared_);
  Flight& flight = at->second;
  PendingWrite& write = flight.write;
  flight.w = plan.w;
  if (write.request.head.explain) write.explain = begin_explain(now, self, write.route, plan.need);
  write.explain.set_request(flight_id);
  if (plan.must_read) {
    const PriorRead::Needs needs{identity_, peers_, objects_};
    flight.reading = std::make_unique<PriorRead>(now, needs, plan, write, out);
    continue_after_read(now, at, out);
  } else {
    store(now, at, out);
  }
  // The write of a single owner has ended by now. Any other is still the newest.
  if (in_flight_.is_newest(flight_id) && !flight.is_completing_read) wake_for_hints(now, at, out);
}

void WriteCoordinator::continue_after_read(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  const WriteRequest& request = flight.write.request;
  in_flight_.set_bytes(flight, request.payload_bytes() + request.observation.size() +
                                   flight.reading->answers().bytes());
  switch (flight.reading->state()) {
    case QuorumState::waiting:
      return;
    case QuorumState::met:
      if (flight.reading->is_worth_completing()) return complete_read(now, at, out);
      return store_after_read(now, at, out);
    case QuorumState::failed:
      reply(now, flight, flight.reading->failure(false), out);
      return in_flight_.erase(at);
  }
}

void WriteCoordinator::complete_read(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (std::exchange(flight.is_completing_read, true)) return;
  sometimes(Sometimes::write_awaited_all_owners);
  const Duration wait = std::min(NodeHealth::kOverdueAfter, (flight.deadline() - now.steady) / 4);
  in_flight_.wake(at, now.steady + wait, out);
}

void WriteCoordinator::store_after_read(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (std::exchange(flight.is_completing_read, false)) wake_for_hints(now, at, out);
  // This process may have been paused during the read, and its answers may be newer than the
  // request's end.
  if (is_expired(flight.write.request, now)) return hand_back(now, at, out);
  if (flight.deadline() <= now.steady) return end(now, at, out);
  PendingWrite& write = flight.write;
  const ReadPhase& read = flight.reading->answers();
  flight.has_read_too_few = read.state() != QuorumState::met;
  // LocalWrite checks the condition, against the writes applied here during the read too.
  if (is_typed_write(write.request, write.kind())) {
    write.local.set_encoded_base(read.joined_encoded(), flight.reading->erasable_until_ms());
  } else {
    Context forgotten = fence_.forgotten(write.key());
    forgotten.join(read.forgotten());
    write.local.set_base(read.joined(), std::move(forgotten));
  }
  flight.reading.reset();
  store(now, at, out);
}

void WriteCoordinator::store(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  PendingWrite& write = flight.write;
  const bool are_owners_full =
      peers_.has_full() && is_short_of_space(write.route, flight.w, peers_, identity_.id());
  auto encoded =
      write.local.apply(now, {write.request, write.route, flight.reply, are_owners_full});
  if (!encoded) {
    ErrorReply error = refused(encoded.error());
    if (error.error.code == ErrorCode::condition_failed) error.object = write.local.take_base();
    error.time_ms = now.wall.milliseconds;
    reply(now, flight, std::move(error), out);
    return in_flight_.erase(at);
  }
  if (encoded->empty()) {
    flight.reply.is_strict = write.local.is_owner() && !flight.has_read_too_few;
    flight.reply.explain = note_replied(now, flight);
    in_flight_.reply(flight, std::move(flight.reply), out);
    return in_flight_.erase(at);
  }
  // From here on the value is in the messages that carry it. A fallback keeps what it wrote.
  in_flight_.set_bytes(flight,
                       (write.local.is_owner() ? 0 : encoded->size()) + flight.reply.result.size());
  release(write.request.value);
  release(write.request.observation);
  flight.stored_step = identity_.current_step().step;
  flight.copies.send(now, write, flight.w, std::move(*encoded), out);
  // Should this node's disk hang, the client need not wait for a distant deadline.
  if (Instant{} + write.request.deadline.steady > now.steady + kDistantDeadline)
    announce_dot(flight, out);
  advance(now, at, out);
}

void WriteCoordinator::announce_dot(const Flight& flight, Outbox& out) const {
  const RequestHead& head = flight.write.request.head;
  if (flight.is_replied() || !head.may_move || head.forwarded) return;
  in_flight_.notify(flight, WriteNotice{.stored = flight.write.local.stored()}, out);
  out.allow_early();
}

void WriteCoordinator::handle_message(Now now, const Origin& from, ReplicaGetReply&& reply,
                                      Outbox& out) {
  const auto at = in_flight_.find(from.request);
  if (at == in_flight_.end() || !at->second.reading) return;
  Flight& flight = at->second;
  if (flight.reading->add_reply(now, flight.write, from.node, std::move(reply), out)) {
    continue_after_read(now, at, out);
  }
}

void WriteCoordinator::handle_message(Now now, const Origin& from, const ReplicaPutReply& reply,
                                      Outbox& out) {
  shared_.windows.note_answered(now.steady, from);
  owners_.note_acknowledged(now.steady, from.node, from.request);
  const auto at = in_flight_.find(from.request);
  sometimes(Sometimes::late_acknowledgement, at == in_flight_.end());
  if (at == in_flight_.end() || at->second.reading) return;
  Flight& flight = at->second;
  if (flight.copies.add_acknowledgement(now, flight.write, from.node, reply)) advance(now, at, out);
}

void WriteCoordinator::handle_message(Now now, const Origin& from,
                                      const ReplicaMultiPutReply& reply, Outbox& out) {
  for (const auto& [id, highest_counter, rivalry] : reply.acks) {
    handle_message(now, {from.node, id}, ReplicaPutReply{highest_counter, reply.progress, rivalry},
                   out);
  }
}

void WriteCoordinator::handle_message(Now now, const Origin& from, const ReplicaError& error,
                                      Outbox& out) {
  shared_.windows.note_answered(now.steady, from);
  const auto at = in_flight_.find(from.request);
  if (at == in_flight_.end()) return;
  // The write begins again when this node has the other one's layout.
  if (error.error.code == ErrorCode::stale_layout) return;
  Flight& flight = at->second;
  if (!flight.reading) {
    if (flight.copies.add_error(now, flight.write, from.node, error, out)) advance(now, at, out);
  } else if (flight.reading->add_error(now, flight.write, from.node, error.error.code)) {
    continue_after_read(now, at, out);
  }
}

void WriteCoordinator::handle_peer_down(Now now, const NodeId& peer, Outbox& out) {
  owners_.forget(peer);
  shared_.windows.forget(peer);
  const ReplicaError error{Error{ErrorCode::no_nodes_available, "the connection was lost"}};
  in_flight_.for_each([&](Flights::iterator at) {
    handle_message(now, Origin{peer, at->first}, error, out);
  });
}

void WriteCoordinator::handle_new_layout(Now now, const LayoutNews& news, Outbox& out) {
  in_flight_.for_each([&](Flights::iterator at) {
    Flight& flight = at->second;
    if (news.cleared.contains(BytesView(flight.write.request.head.bucket))) {
      // Whatever it has stored is erased everywhere, so the client may send it again.
      if (!flight.is_replied()) reply(now, flight, moved_away(), out);
      return in_flight_.erase(at);
    }
    const bool is_over = flight.deadline() <= now.steady;
    if (!flight.reading) {
      const bool goes_on = !is_over && send_copies_again(now, at, news.view, out);
      // What it still owes to those who owned the key is settled before hints for them are looked
      // for (Handover).
      if (!goes_on && news.has_new_places) end(now, at, out);
      return;
    }
    if (!is_over) begin_again(now, at, news.view, out);
  });
}

void WriteCoordinator::begin_again(Now now, Flights::iterator at, const ClusterView& view,
                                   Outbox& out) {
  Flight& flight = at->second;
  WriteRequest request = std::move(flight.write.request);
  RequestHead& head = request.head;
  head.time_left = flight.deadline() - now.steady;
  Route route = view.route_to(flight.write.route.key_in(head.bucket, head.key), head.mode);
  const Origin client = in_flight_.withdraw(at);
  if (!view.coordinates(identity_.id(), route)) return out.answer(client, moved_away());
  Message message{client.request, std::move(request)};
  handle_request(now, {client.node, message, route}, out);
}

bool WriteCoordinator::send_copies_again(Now now, Flights::iterator at, const ClusterView& view,
                                         Outbox& out) {
  auto object = at->second.write.current_object();
  // It is damaged here, or was handed over. What waits for owners goes on as if they were silent.
  if (!object) return false;
  sometimes(Sometimes::write_was_sent_again);
  // Under a new id: acknowledgements of the old layout do not count.
  const RequestId id = ids_.next(identity_.progress());
  at = in_flight_.renumber(at, id, out);
  Flight& flight = at->second;
  PendingWrite& write = flight.write;
  write.id = id;
  write.explain.set_request(id);
  write.route = view.route_to(write.key(), write.request.head.mode);
  if (!write.local.is_owner() && write.route.is_holder(identity_.id())) {
    // What this node kept for another one is a copy of its own now.
    if (!write.local.become_owner(write.key(), write.kind(), *object)) {
      end(now, at, out);
      return true;
    }
  }
  flight.w = w_of(write.request, write.route.bucket);
  flight.stored_step = identity_.current_step().step;
  flight.copies.send(now, write, flight.w, std::move(*object), out);
  advance(now, at, out);
  return true;
}

void WriteCoordinator::handle_timer(Now now, TimerId timer, Outbox& out) {
  if (timer.kind == TimerKind::progress_notice) {
    return shared_.notifier.handle_timer(now, identity_.progress(), out);
  }
  in_flight_.for_each_due(now.steady, out, [&](Flights::iterator at) {
    if (!canary(Canary::deadline_ignored)) look_after(now, at, out);
  });
}

void WriteCoordinator::hand_back(Now now, Flights::iterator at, Outbox& out) {
  in_flight_.reply(at->second, ClockReading::of(now), out);
  out.allow_early();
  in_flight_.erase(at);
}

void WriteCoordinator::look_after_read(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  const PendingWrite& write = flight.write;
  if (flight.deadline() <= now.steady) return end(now, at, out);
  if (flight.is_completing_read) return store_after_read(now, at, out);
  // Stored here alone, the write would get a second dot at the node to which it moves.
  const bool is_alone =
      health_.hears_nobody(now.steady) && flight.w.count_of(write.route.bucket.n) > 1;
  const bool is_hopeless =
      flight.reading->is_sufficient() ? is_alone : flight.reading->awaits_only_stalled();
  if (write.request.head.may_move && (is_hopeless || is_expired(write.request, now))) {
    return hand_back(now, at, out);
  }
  // The write gets a hint timeout of its own.
  wake_for_hints(now, at, out);
  if (flight.reading->is_sufficient()) store_after_read(now, at, out);
}

bool WriteCoordinator::is_in_transit(Instant now, const Flight& flight, const NodeId& node) const {
  // Once no client waits, the timeout can outlast a few retransmissions of TCP.
  const Duration timeout = options_.hint_timeout * (flight.is_replied() ? 4 : 1);
  const Route& route = flight.write.route;
  if (route.is_holder(node) && route.datacenter_of(node) != route.datacenter_of(identity_.id())) {
    return flight.copies.is_in_transit(now, {node, flight.write.id}, timeout);
  }
  return peers_.is_transferring(now, node) &&
         peers_.may_be_in_transit(now, node, flight.deadline());
}

void WriteCoordinator::look_after(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (flight.reading) return look_after_read(now, at, out);
  const bool is_over = flight.deadline() <= now.steady;
  if (is_over && !flight.is_replied()) {
    sometimes(Sometimes::write_timed_out);
    reply(now, flight, flight.copies.failure(flight.write, true), out);
  }
  announce_dot(flight, out);
  // Only a client that waits needs a stand-in for an owner that is slow.
  const bool is_pressing =
      !flight.is_replied() && flight.copies.has_fallbacks_left(flight.write.route);
  const bool has_time = flight.deadline() - now.steady > flight.write.request.head.time_left / 2;
  const auto may_wait_for = [&](const NodeId& owner) {
    if (!is_pressing && owners_.is_behind(now.steady, owner, at->first)) return true;
    return (!is_pressing || has_time) && is_in_transit(now.steady, flight, owner);
  };
  const std::vector<NodeId> unsettled = flight.copies.progress().unsettled_owners();
  if (is_over && !std::all_of(unsettled.begin(), unsettled.end(), may_wait_for)) {
    return settle_here(now, at);
  }
  // A fallback can be unreachable too.
  const bool needs_fallbacks = is_pressing && flight.write.route.is_sloppy;
  const Replication& progress = flight.copies.progress();
  std::vector<NodeId> waiting =
      needs_fallbacks ? progress.waiting_nodes() : progress.waiting_owners();
  const bool is_patient = is_over || std::any_of(waiting.begin(), waiting.end(), may_wait_for);
  sometimes(Sometimes::owner_was_behind, is_patient);
  const Instant next =
      is_patient || needs_fallbacks ? now.steady + options_.hint_timeout : flight.deadline();
  in_flight_.wake(at, flight.is_replied() ? next : std::min(next, flight.deadline()), out);
  std::erase_if(waiting, may_wait_for);
  flight.copies.add_silent(now, flight.write, waiting, out);
  advance(now, at, out);
}

void WriteCoordinator::end(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (flight.reading) {
    reply(now, flight, flight.reading->failure(true), out);
    return in_flight_.erase(at);
  }
  if (!flight.is_replied()) {
    reply(now, flight, flight.copies.failure(flight.write, true), out);
  }
  settle_here(now, at);
}

void WriteCoordinator::stop(Now now, Outbox& out) {
  sometimes(Sometimes::stopped_with_unsettled_write, !in_flight_.empty());
  shared_.notifier.notify(identity_.promise_step(), out);
  if (canary(Canary::stop_forgets_writes)) return;
  while (!in_flight_.empty()) end(now, in_flight_.begin(), out);
}

void WriteCoordinator::advance(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (!flight.is_replied()) {
    switch (flight.copies.state(flight.write)) {
      case QuorumState::waiting:
        return;
      case QuorumState::met:
        reply_success(now, flight, out);
        break;
      case QuorumState::failed:
        sometimes(Sometimes::write_failed_short_of_quorum);
        reply(now, flight, flight.copies.failure(flight.write, false), out);
        break;
    }
  }
  if (flight.copies.progress().is_settled()) return in_flight_.erase(at);
  const auto oldest = in_flight_.oldest_replied_beyond(options_.settling_max);
  if (oldest != in_flight_.end()) settle_here(now, oldest);
}

void WriteCoordinator::settle_here(Now now, Flights::iterator at) {
  at->second.copies.settle_here(now, at->second.write);
  in_flight_.erase(at);
}

void WriteCoordinator::reply_success(Now now, Flight& flight, Outbox& out) {
  WriteReply& reply = flight.reply;
  flight.write.explain.note(now.steady, ExplainKind::quorum_met, identity_.id());
  flight.copies.describe(reply);
  reply.is_strict = reply.is_strict && !flight.has_read_too_few;
  sometimes(Sometimes::write_met_with_fallback, !reply.is_strict);
  reply.explain = note_replied(now, flight);
  // Otherwise it may count a hint that this node has stored since.
  const bool counts_only_owners = reply.is_strict;
  in_flight_.reply(flight, std::move(reply), out);
  if (counts_only_owners) out.allow_early(flight.stored_step);
}

void WriteCoordinator::reply(Now now, Flight& flight, ErrorReply&& error, Outbox& out) {
  error.explain = note_replied(now, flight);
  in_flight_.reply(flight, std::move(error), out);
}

ExplainRecord WriteCoordinator::note_replied(Now now, Flight& flight) {
  flight.write.explain.note(now.steady, ExplainKind::replied, identity_.id());
  return flight.write.explain.record();
}

}  // namespace dynakv
