#include "dynakv/protocol/requests/write_coordinator.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/context_scope.h"
#include "dynakv/protocol/messages/multi_put_messages.h"
#include "dynakv/protocol/requests/typed_write.h"
#include "dynakv/protocol/routing/cluster_view.h"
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
  for (const auto& [id, flight] : in_flight_) keys.insert(context_scope(flight.key_ref()));
}

void WriteCoordinator::add_to(Counters& counters) const { counters["hints_made"] += hinted_count_; }

void WriteCoordinator::handle_request(Now now, RoutedRequest&& routed, Outbox& out) {
  auto& request = get_as<WriteRequest>(routed.message.body);
  Route& route = routed.route;
  const BucketProperties& bucket = route.bucket;
  QuorumSize w = w_of(request, bucket);
  if (const auto fits = w.resolve(bucket.n); !fits) {
    return out.answer(routed.origin(), refused(fits.error()));
  }
  TypedRead read{bucket.r};
  const bool is_typed = is_typed_write(request, bucket.kind);
  if (is_typed) {
    read = plan_typed_write(request, route);
    w = w_of(request, bucket);
  } else if (request.kind == WriteKind::operate) {
    return out.answer(routed.origin(), refused(not_typed_error(request.head.bucket, bucket.kind)));
  }
  const NodeId& self = identity_.id();
  const auto refuse = [&](const QuorumReach& reach, bool is_strict) {
    ErrorReply refusal = quorum_unavailable(reach, !is_strict);
    if (request.head.explain) {
      Explainer begun = begin_explain(now, self, route, {reach.required, is_strict});
      refusal.explain = explain_refusal(std::move(begun), now, route, peers_);
    }
    out.answer(routed.origin(), std::move(refusal));
  };
  const QuorumReach reach = reach_of(route, w, peers_, self);
  const QuorumNeed need{reach.required, !route.is_sloppy};
  sometimes(Sometimes::write_refused_early, reach.alive < reach.required);
  if (reach.alive < reach.required) return refuse(reach, need.is_strict);

  const bool must_read = is_typed ? route.is_owner(self) || !read.is_blind
                                  : request.precondition != Precondition::none;
  if (request.kind == WriteKind::merge && !route.is_holder(self)) {
    // The actor of a hint vouches for nothing that was made elsewhere.
    return refuse({reach.required, peers_.usable_count(route.owners, self)}, true);
  }
  if (must_read) {
    // Only owners can say what is not there (B34).
    const int owners_alive = peers_.usable_count(route.owners, self);
    const int r = read.is_best_effort || read.r.is_by_datacenter() ? 1 : read.r.count_of(bucket.n);
    if (!route.is_owner(self) || owners_alive < r) return refuse({r, owners_alive}, true);
  }
  LocalWrite local(local_needs_, route.is_holder(self));
  const RequestId flight_id = ids_.next(identity_.progress());
  const auto at = in_flight_.add(flight_id, routed.origin(), std::move(request),
                                 std::move(routed.route), std::move(local));
  Flight& flight = at->second;
  flight.deadline = now.steady + flight.request.head.time_left;
  flight.wake_at = std::min(flight.deadline, now.steady + options_.hint_timeout);
  flight.w = w;
  flight.reads_best_effort = read.is_best_effort;
  if (flight.request.head.explain) flight.explain = begin_explain(now, self, flight.route, need);
  flight.explain.set_request(flight_id);
  if (must_read) {
    begin_reading(now, at, read.r, out);
    continue_after_read(now, at, out);
  } else {
    store(now, at, flight.request.context, out);
  }
  // The write of a single owner has ended by now. Any other is still the newest.
  const bool goes_on = !in_flight_.empty() && std::prev(in_flight_.end())->first == flight_id;
  if (goes_on) deadlines_.add(flight.wake_at, flight_id, out);
}

void WriteCoordinator::begin_reading(Now now, Flights::iterator at, QuorumSize r, Outbox& out) {
  auto& [id, flight] = *at;
  const Route& route = flight.route;
  flight.reading =
      std::make_unique<ReadPhase>(flight.kind(), r.count_of(route.bucket.n), route.owners);
  if (r.is_by_datacenter()) flight.reading->set_groups(route.read_groups(r, identity_.id()));
  auto local = objects_.load_encoded(flight.key_ref());
  if (!identity_.copy_counts(flight.route.slot())) flight.reading->set_incomplete(identity_.id());
  const bool local_ok =
      flight.reading->add_local(now, identity_.id(), std::move(local), flight.explain);
  std::vector<NodeId> asked;
  for (const NodeId& owner : flight.route.owners) {
    if (owner == identity_.id()) continue;
    if (peers_.is_usable(owner)) {
      asked.push_back(owner);
      flight.explain.note(now.steady, ExplainKind::sent, owner);
    } else {
      flight.reading->add_failure(owner, ErrorCode::no_nodes_available);
      flight.explain.note(now.steady, ExplainKind::skipped, owner);
    }
  }
  out.send(asked, id, ReplicaGet{flight.envelope(), local_ok});
}

void WriteCoordinator::continue_after_read(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  set_bytes(flight, flight.request.value.size() + flight.request.observation.size() +
                        flight.reading->bytes());
  const QuorumState state = flight.reading->state();
  if (state == QuorumState::waiting) return;
  if (state == QuorumState::failed && flight.reads_best_effort) {
    if (flight.reading->has_owners_pending()) return;
  } else if (state == QuorumState::failed) {
    reply(now, flight, quorum_not_met(flight.reading->tally(), false, flight.reading->errors()),
          out);
    return forget(at);
  }
  store_after_read(now, at, out);
}

void WriteCoordinator::store_after_read(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  // This process may have been paused during the read, and its answers may be newer than the
  // request's end.
  if (is_expired(flight.request, now)) {
    out.answer(flight.client, ClockReading::of(now));
    return forget(at);
  }
  if (flight.deadline <= now.steady) return end(now, at, out);
  if (is_typed_write(flight.request, flight.kind())) {
    // LocalWrite checks the condition, against the operations applied here during the read too.
    flight.has_read_too_few = flight.reading->state() != QuorumState::met;
    flight.local.set_encoded_base(flight.reading->joined_encoded());
    flight.reading.reset();
    return store(now, at, flight.request.context, out);
  }
  Object found = flight.reading->joined();
  Context forgotten = fence_.forgotten(flight.key_ref());
  forgotten.join(flight.reading->forgotten());
  const auto seen = check_precondition(flight.request, found, now.wall, forgotten);
  sometimes(Sometimes::condition_failed, !seen);
  if (!seen) {
    ErrorReply error = refused(seen.error());
    error.object = flight.reading->encoded(now.wall);
    reply(now, flight, std::move(error), out);
    return forget(at);
  }
  flight.local.set_base(std::move(found));
  flight.reading.reset();
  store(now, at, *seen, out);
}

void WriteCoordinator::handle_message(Now now, const Origin& from, ReplicaGetReply&& reply,
                                      Outbox& out) {
  const auto at = in_flight_.find(from.request);
  if (at == in_flight_.end() || !at->second.reading) return;
  Flight& flight = at->second;
  if (!flight.reading->is_asked(from.node)) return;
  if (flight.reading->add_reply(now, from.node, std::move(reply), flight.explain)) {
    sometimes(Sometimes::conditional_digest_differed);
    out.answer(from, ReplicaGet{flight.envelope(), false});
  }
  continue_after_read(now, at, out);
}

void WriteCoordinator::handle_message(Now now, const Origin& from, const ReplicaPutReply& reply,
                                      Outbox& out) {
  Acknowledged& last = acknowledged_[from.node];
  last = {std::max(last.id, from.request), now.steady};
  const auto at = in_flight_.find(from.request);
  sometimes(Sometimes::late_acknowledgement, at == in_flight_.end());
  if (at == in_flight_.end() || at->second.reading) return;
  Flight& flight = at->second;
  if (!flight.copies.is_asked(from.node)) return;
  identity_.peers().hear(from.node, reply.progress);
  if (flight.local.is_owner()) {
    actors_.check_against(flight.route.slot(), Dot{flight.local.actor(), reply.highest_counter});
  }
  const std::size_t hints_before = flight.copies.hinted().size();
  if (!flight.copies.add_held(from.node)) return;
  const auto& hinted = flight.copies.hinted();
  const bool is_hint = hinted.size() > hints_before;
  flight.explain.note(now.steady, is_hint ? ExplainKind::hint_stored : ExplainKind::acked,
                      from.node, is_hint ? hinted.back().owner : NodeId{});
  advance(now, at, out);
}

void WriteCoordinator::handle_message(Now now, const Origin& from,
                                      const ReplicaMultiPutReply& reply, Outbox& out) {
  for (const auto& [id, highest_counter] : reply.acks) {
    handle_message(now, {from.node, id}, ReplicaPutReply{highest_counter, reply.progress}, out);
  }
}

void WriteCoordinator::handle_message(Now now, const Origin& from, const ReplicaError& error,
                                      Outbox& out) {
  const auto at = in_flight_.find(from.request);
  if (at == in_flight_.end()) return;
  // The write begins again when this node has the other one's layout.
  if (error.error.code == ErrorCode::stale_layout) return;
  Flight& flight = at->second;
  if (flight.reading) {
    if (!flight.reading->is_asked(from.node)) return;
    flight.reading->add_failure(from.node, error.error.code);
    flight.explain.note(now.steady, ExplainKind::failed, from.node);
    return continue_after_read(now, at, out);
  }
  if (error.reap_epoch != 0 && send_again(at, from.node, error.reap_epoch, out)) return;
  if (!flight.copies.add_failed(from.node)) return;
  flight.node_errors.push_back({from.node, error.error.code});
  flight.explain.note(now.steady, ExplainKind::failed, from.node);
  send_past_relays(at, out);
  stand_in(now, at, out);
  advance(now, at, out);
}

void WriteCoordinator::handle_peer_down(Now now, const NodeId& peer, Outbox& out) {
  acknowledged_.erase(peer);
  std::vector<RequestId> ids;
  ids.reserve(in_flight_.size());
  for (const auto& [id, flight] : in_flight_) ids.push_back(id);
  const ReplicaError error{Error{ErrorCode::no_nodes_available, "the connection was lost"}};
  for (const RequestId id : ids) handle_message(now, Origin{peer, id}, error, out);
}

void WriteCoordinator::handle_new_layout(Now now, const LayoutNews& news, Outbox& out) {
  std::vector<RequestId> ids;
  for (const auto& [id, flight] : in_flight_) ids.push_back(id);
  for (const RequestId id : ids) {
    const auto at = in_flight_.find(id);
    if (at == in_flight_.end()) continue;
    Flight& flight = at->second;
    if (news.cleared.contains(BytesView(flight.request.head.bucket))) {
      // Whatever it has stored is erased everywhere, so the client may send it again.
      if (!flight.is_replied) reply(now, flight, moved_away(), out);
      forget(at);
      continue;
    }
    const bool is_over = flight.deadline <= now.steady;
    if (!flight.reading) {
      const bool goes_on = !is_over && send_copies_again(now, at, news.view, out);
      // What it still owes to those who owned the key is settled before hints for them are looked
      // for (Handover).
      if (!goes_on && news.has_new_places) end(now, at, out);
      continue;
    }
    if (is_over) continue;
    // Nothing is stored yet.
    Message message{flight.client.request, std::move(flight.request)};
    RequestHead& head = get_as<WriteRequest>(message.body).head;
    head.time_left = flight.deadline - now.steady;
    Route route = news.view.route_to(flight.route.key_in(head.bucket, head.key), head.mode);
    RoutedRequest again{flight.client.node, message, route};
    forget(at);
    if (news.view.coordinates(identity_.id(), again.route)) {
      handle_request(now, std::move(again), out);
    } else {
      out.answer(again.origin(), moved_away());
    }
  }
}

void WriteCoordinator::handle_timer(Now now, TimerId timer, Outbox& out) {
  if (timer.kind == TimerKind::progress_notice) {
    return notifier_.handle_timer(now, identity_.progress(), out);
  }
  for (const RequestId id : deadlines_.take_expired(now.steady, out)) {
    const auto at = in_flight_.find(id);
    if (at != in_flight_.end() && !canary(Canary::deadline_ignored)) look_after(now, at, out);
  }
}

void WriteCoordinator::look_after(Now now, Flights::iterator at, Outbox& out) {
  auto& [id, flight] = *at;
  const bool is_over = flight.deadline <= now.steady;
  if (is_over && !flight.is_replied) {
    sometimes(Sometimes::write_timed_out, !flight.reading);
    if (flight.reading) return end(now, at, out);
    reply_failure(now, flight, true, out);
  }
  if (flight.reading && flight.reads_best_effort) {
    // The write gets a hint timeout of its own.
    flight.wake_at = std::min(flight.deadline, now.steady + options_.hint_timeout);
    deadlines_.add(flight.wake_at, id, out);
    return store_after_read(now, at, out);
  }
  // Only a client that waits needs a stand-in for an owner that is slow.
  const bool is_pressing =
      !flight.is_replied && flight.fallbacks_used < flight.route.fallbacks.size();
  const auto may_wait_for = [&, id = id](const NodeId& owner) {
    return !is_pressing && is_behind(now, owner, id);
  };
  const std::vector<NodeId> unsettled = flight.copies.unsettled_owners();
  if (is_over && !std::all_of(unsettled.begin(), unsettled.end(), may_wait_for)) {
    return settle_here(now, at);
  }
  const std::vector<NodeId> waiting = flight.copies.waiting_owners();
  const bool is_patient = is_over || std::any_of(waiting.begin(), waiting.end(), may_wait_for);
  sometimes(Sometimes::owner_was_behind, is_patient);
  flight.wake_at = is_patient ? now.steady + options_.hint_timeout : flight.deadline;
  if (!flight.is_replied) flight.wake_at = std::min(flight.wake_at, flight.deadline);
  deadlines_.add(flight.wake_at, id, out);
  if (flight.reading) return;
  send_past_relays(at, out);
  for (const NodeId& owner : waiting) {
    if (may_wait_for(owner)) continue;
    flight.copies.add_silent(owner);
    flight.explain.note(now.steady, ExplainKind::silent, owner);
  }
  stand_in(now, at, out);
  advance(now, at, out);
}

bool WriteCoordinator::is_behind(Now now, const NodeId& owner, RequestId id) const {
  const Acknowledged* last = acknowledged_.find(owner);
  // When it has acknowledged a later write, this one was lost on its way.
  return last != nullptr && last->id < id && now.steady - last->at < options_.hint_timeout;
}

void WriteCoordinator::end(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (flight.reading) {
    reply(now, flight, quorum_not_met(flight.reading->tally(), true, flight.reading->errors()),
          out);
    return forget(at);
  }
  if (!flight.is_replied) reply_failure(now, flight, true, out);
  settle_here(now, at);
}

void WriteCoordinator::stop(Now now, Outbox& out) {
  sometimes(Sometimes::stopped_with_unsettled_write, !in_flight_.empty());
  notifier_.notify(identity_.promise_step(), out);
  if (canary(Canary::stop_forgets_writes)) return;
  while (!in_flight_.empty()) end(now, in_flight_.begin(), out);
}

void WriteCoordinator::advance(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (!flight.is_replied) {
    switch (flight.copies.state()) {
      case QuorumState::waiting:
        return;
      case QuorumState::met:
        reply_success(now, flight, out);
        break;
      case QuorumState::failed:
        sometimes(Sometimes::write_failed_short_of_quorum);
        reply_failure(now, flight, false, out);
        break;
    }
  }
  if (flight.copies.is_settled()) return forget(at);
  settle_oldest_replied(now);
}

void WriteCoordinator::settle_here(Now now, Flights::iterator at) {
  Flight& flight = at->second;
  for (const NodeId& owner : flight.copies.unsettled_owners()) keep_hint(now, flight, owner);
  forget(at);
}

void WriteCoordinator::settle_oldest_replied(Now now) {
  if (replied_count_ <= options_.settling_max) return;
  settle_here(now, std::find_if(in_flight_.begin(), in_flight_.end(),
                                [](const auto& entry) { return entry.second.is_replied; }));
}

void WriteCoordinator::reply_failure(Now now, Flight& flight, bool timed_out, Outbox& out) {
  ErrorReply error = quorum_not_met(flight.copies, timed_out, flight.node_errors);
  error.alive =
      static_cast<std::uint16_t>(peers_.usable_count(flight.route.owners, identity_.id()));
  reply(now, flight, std::move(error), out);
}

void WriteCoordinator::reply_success(Now now, Flight& flight, Outbox& out) {
  WriteReply& reply = flight.reply;
  flight.explain.note(now.steady, ExplainKind::quorum_met, identity_.id());
  for (const NodeId& owner : flight.copies.acked()) reply.acked.push_back(owner);
  if (!flight.copies.hinted().empty()) reply.hinted = flight.copies.hinted();
  reply.is_strict = flight.copies.is_strict() && !flight.has_read_too_few;
  sometimes(Sometimes::write_met_despite_failures, !flight.node_errors.empty());
  sometimes(Sometimes::write_met_with_fallback, !reply.is_strict);
  reply.explain = note_replied(now, flight);
  out.answer(flight.client, std::move(reply));
}

void WriteCoordinator::reply(Now now, Flight& flight, ErrorReply&& error, Outbox& out) {
  error.explain = note_replied(now, flight);
  out.answer(flight.client, std::move(error));
}

ExplainRecord WriteCoordinator::note_replied(Now now, Flight& flight) {
  flight.is_replied = true;
  ++replied_count_;
  flight.explain.note(now.steady, ExplainKind::replied, identity_.id());
  return flight.explain.record();
}

void WriteCoordinator::forget(Flights::iterator at) {
  if (at->second.is_replied) --replied_count_;
  set_bytes(at->second, 0);
  deadlines_.remove(at->second.wake_at, at->first);
  in_flight_.erase(at);
}

void WriteCoordinator::store(Now now, Flights::iterator at, const Context& seen, Outbox& out) {
  Flight& flight = at->second;
  auto encoded = flight.local.apply(now, {flight.request, flight.route, seen, flight.reply});
  if (!encoded) {
    ErrorReply error = refused(encoded.error());
    if (error.error.code == ErrorCode::condition_failed) error.object = flight.local.take_base();
    reply(now, flight, std::move(error), out);
    return forget(at);
  }
  // From here on the value is in the messages that carry it. A fallback keeps what it wrote.
  set_bytes(flight, flight.local.is_owner() ? 0 : encoded->size());
  release(flight.request.value);
  release(flight.request.observation);
  send_copies(now, at, std::move(*encoded), out);
}

void WriteCoordinator::send_copies(Now now, Flights::iterator at, Bytes&& object, Outbox& out) {
  Flight& flight = at->second;
  const QuorumGroups groups = flight.route.write_groups(flight.w, identity_.id());
  flight.copies.begin(flight.route.is_sloppy, groups);
  if (!flight.local.is_owner() && flight.copies.is_asked(flight.local.hinted_for())) {
    // The owner's place: the hint that this node has written.
    flight.copies.add_failed(flight.local.hinted_for());
    flight.copies.add_stand_in(identity_.id(), flight.local.hinted_for());
    ++hinted_count_;
  }
  // Counts for nothing when the slot has moved away from here.
  if (flight.copies.add_held(identity_.id())) {
    flight.explain.note(now.steady,
                        flight.local.is_owner() ? ExplainKind::acked : ExplainKind::hint_stored,
                        identity_.id(), flight.local.hinted_for());
  }
  ShortList<NodeId> others;
  for (const auto& [owner, in] : groups.members()) {
    if (owner == identity_.id()) continue;
    if (peers_.is_usable(owner)) {
      others.push_back(owner);
      flight.explain.note(now.steady, ExplainKind::sent, owner);
    } else if (flight.copies.add_failed(owner)) {
      flight.node_errors.push_back({owner, ErrorCode::no_nodes_available});
      flight.explain.note(now.steady, ExplainKind::skipped, owner);
    }
  }
  if (!others.empty()) {
    send_to(others, at, std::move(object), out);
    if (options_.overlaps_syncs) notifier_.note_write(now, others, out);
  }
  if (!flight.node_errors.empty()) stand_in(now, at, out);
  advance(now, at, out);
}

void WriteCoordinator::send_to(std::span<const NodeId> owners, Flights::iterator at, Bytes&& object,
                               Outbox& out) {
  auto& [id, flight] = *at;
  ReplicaPut put{flight.envelope(), std::move(object), flight.local.actor(),
                 identity_.promise_step()};
  const auto here = flight.route.datacenter_of(identity_.id());
  if (!here) return out.send_write(owners, id, std::move(put), options_.batch_size_max);
  flight.relayed.clear();
  std::vector<NodeId> near;
  std::map<std::uint16_t, std::vector<NodeId>> distant;
  for (const NodeId& owner : owners) {
    const auto there = flight.route.datacenter_of(owner);
    (there == here ? near : distant[*there]).push_back(owner);
  }
  out.send_write(near, id, ReplicaPut(put), options_.batch_size_max);
  for (auto& [datacenter, others] : distant) {
    const NodeId relay = others.front();
    others.erase(others.begin());
    sometimes(Sometimes::write_was_relayed, !others.empty());
    flight.relayed.insert(flight.relayed.end(), others.begin(), others.end());
    if (others.empty()) {
      out.send(relay, id, put);
    } else {
      out.send(relay, id, RelayedPut{put, identity_.id(), std::move(others)});
    }
    out.allow_early();
  }
}

void WriteCoordinator::send_past_relays(Flights::iterator at, Outbox& out) {
  const RequestId id = at->first;
  auto& flight = at->second;
  std::vector<NodeId> left = std::exchange(flight.relayed, {});
  std::erase_if(
      left, [&](const NodeId& owner) { return flight.copies.owner_awaited_at(owner) != owner; });
  if (left.empty()) return;
  auto object = flight.current_object();
  if (!object) return;
  sometimes(Sometimes::relay_was_passed_by);
  out.send(left, id,
           ReplicaPut{flight.envelope(), std::move(*object), flight.local.actor(),
                      identity_.promise_step()});
}

bool WriteCoordinator::send_copies_again(Now now, Flights::iterator at, const ClusterView& view,
                                         Outbox& out) {
  auto object = at->second.current_object();
  // It is damaged here, or was handed over. What waits for owners goes on as if they were silent.
  if (!object) return false;
  sometimes(Sometimes::write_was_sent_again);
  // Under a new id: acknowledgements of the old layout do not count.
  const RequestId id = ids_.next(identity_.progress());
  deadlines_.remove(at->second.wake_at, at->first);
  in_flight_.erase(std::exchange(at, in_flight_.add(id, std::move(at->second))));
  Flight& flight = at->second;
  deadlines_.add(flight.wake_at, id, out);
  flight.explain.set_request(id);
  flight.route = view.route_to(flight.key_ref(), flight.request.head.mode);
  if (!flight.local.is_owner() && flight.route.is_holder(identity_.id())) {
    // What this node kept for another one is a copy of its own now.
    if (!flight.local.become_owner(flight.key_ref(), flight.kind(), *object)) {
      end(now, at, out);
      return true;
    }
  }
  flight.w = w_of(flight.request, flight.route.bucket);
  flight.fallbacks_used = 0;
  flight.node_errors.clear();
  send_copies(now, at, std::move(*object), out);
  return true;
}

void WriteCoordinator::stand_in(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  for (const NodeId& owner : flight.copies.uncovered_owners()) {
    if (send_hint(now, at, owner, out)) continue;
    flight.copies.set_exhausted();
    keep_hint(now, flight, owner);
  }
}

bool WriteCoordinator::send_hint(Now now, Flights::iterator at, const NodeId& owner, Outbox& out) {
  auto& [id, flight] = *at;
  const NodeId fallback = next_fallback(flight);
  if (fallback.is_nil()) return false;
  auto object = flight.current_object();
  if (!object) return false;
  flight.copies.add_stand_in(fallback, owner);
  ++hinted_count_;
  flight.explain.note(now.steady, ExplainKind::hint_sent, fallback, owner);
  out.send(fallback, id,
           HintPut{flight.envelope(), owner, std::move(*object), identity_.promise_step()});
  return true;
}

bool WriteCoordinator::send_again(Flights::iterator at, const NodeId& to, std::uint64_t reap_epoch,
                                  Outbox& out) {
  auto& [id, flight] = *at;
  const NodeId owner = flight.copies.owner_awaited_at(to);
  auto object = flight.current_object();
  if (owner.is_nil() || !object) return false;
  sometimes(Sometimes::write_passed_fence_again);
  // This node holds the write, so its key cannot be reaped under an epoch that it goes to now.
  fence_.follow(reap_epoch);
  flight.route.layout.reap_epoch = reap_epoch;
  const Progress step = identity_.promise_step();
  if (owner == to) {
    out.send(to, id, ReplicaPut{flight.envelope(), std::move(*object), flight.local.actor(), step});
  } else {
    out.send(to, id, HintPut{flight.envelope(), owner, std::move(*object), step});
  }
  return true;
}

NodeId WriteCoordinator::next_fallback(Flight& flight) const {
  const std::vector<NodeId>& fallbacks = flight.route.fallbacks;
  while (flight.fallbacks_used < fallbacks.size()) {
    const NodeId& node = fallbacks[flight.fallbacks_used++];
    if (peers_.is_usable(node) && !flight.copies.is_asked(node)) return node;
  }
  return {};
}

void WriteCoordinator::keep_hint(Now now, Flight& flight, const NodeId& owner) {
  const bool is_kept = flight.local.keep_hint(now, owner, flight.key_ref(), flight.route);
  // A hint that is refused leaves the owner to read repair and anti-entropy.
  sometimes(Sometimes::coordinator_kept_hint, is_kept);
  if (is_kept) ++hinted_count_;
  flight.copies.cover(owner);
}

}  // namespace dynakv
