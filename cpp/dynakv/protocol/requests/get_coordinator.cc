#include "dynakv/protocol/requests/get_coordinator.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/replica_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv {

MachineInputs GetCoordinator::inputs() const {
  return {.timers = {TimerKind::get_deadline},
          .waiter = Waiter::get_coordinator,
          .requests = {kKindOf<GetRequest>},
          .keeps_requests = true};
}

void GetCoordinator::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void GetCoordinator::add_keys_in_flight(KeySet& keys) const {
  for (const auto& [id, flight] : in_flight_) keys.insert(context_scope(flight.key_ref()));
}

void GetCoordinator::add_to(Counters& counters) const {
  counters["read_repairs"] += repaired_count_;
}

void GetCoordinator::handle_request(Now now, RoutedRequest&& routed, Outbox& out) {
  auto& request = get_as<GetRequest>(routed.message.body);
  RequestHead& head = request.head;
  Route& route = routed.route;
  const NodeId& self = identity_.id();
  const QuorumSize r = r_of(request, route.bucket);
  if (r == QuorumSize::local_majority()) route = route.nearby(self);
  const BucketProperties& bucket = route.bucket;
  if (const auto fits = r.resolve(bucket.n); !fits) {
    return out.answer(routed.origin(), refused(fits.error()));
  }
  const QuorumReach reach = reach_of(route, r, peers_, self);
  const QuorumNeed need{reach.required, !route.is_sloppy};
  Explainer explain;
  if (head.explain) explain = begin_explain(now, self, route, need);
  sometimes(Sometimes::read_refused_early, reach.alive < reach.required);
  if (reach.alive < reach.required) {
    ErrorReply refusal = quorum_unavailable(reach, route.is_sloppy);
    refusal.explain = explain_refusal(std::move(explain), now, route, peers_);
    return out.answer(routed.origin(), std::move(refusal));
  }
  if (reach.required == 1 && answer_alone(now, routed, out)) return;
  const RequestId flight_id = ids_.next(identity_.progress());
  explain.set_request(flight_id);
  QuorumGroups groups;
  if (r == QuorumSize::each_majority()) groups = route.read_groups(r, self);
  const bool is_joint = groups.count() > 1;
  const auto at = in_flight_.add(flight_id, routed.origin(), std::move(request), std::move(route),
                                 is_joint ? groups.required_in_all() : reach.required);
  Flight& flight = at->second;
  flight.deadline = now.steady + flight.request.head.time_left;
  flight.settle_at = now.steady + options_.hint_timeout;
  flight.wake_at = std::min(flight.deadline, flight.settle_at);
  flight.repair = repair_of(flight.request, flight.route.bucket);
  flight.r = r;
  if (is_joint) flight.phase.set_groups(std::move(groups));
  flight.explain = std::move(explain);
  const bool local_ok = read_local(now, flight);
  spare_owners(now, flight);
  deadlines_.add(flight.wake_at, flight_id, out);
  ask(now, at, local_ok, out);
  if (flight.repair == ReadRepair::blocking) ask_others(at, out);
  advance(now, at, out);
}

bool GetCoordinator::answer_alone(Now now, const RoutedRequest& routed, Outbox& out) {
  const auto& request = get_as<GetRequest>(routed.message.body);
  const Route& route = routed.route;
  const ReadRepair repair = repair_of(request, route.bucket);
  const bool is_only_owner = route.owners.size() == 1;
  const bool repairs_nobody =
      repair == ReadRepair::off || (repair == ReadRepair::background && is_only_owner);
  if (!repairs_nobody || request.head.explain ||
      r_of(request, route.bucket) == QuorumSize::each_majority()) {
    return false;
  }
  const KeyRef key = route.key_in(request.head.bucket, request.head.key);
  const RecentObject* own = route.is_owner(identity_.id()) ? plain_copy(key, route) : nullptr;
  if (own == nullptr) return false;
  sometimes(Sometimes::read_needed_nobody_else);
  Bytes object = request.context_only ? without_values(own->encoded()) : Bytes(own->encoded());
  GetReply reply{.object = std::move(object),
                 .answered = {identity_.id()},
                 .all_answered = is_only_owner && !route.is_partial,
                 .is_strict = true,
                 .forgotten = fence_.forgotten(key)};
  operations_.read(request.operation, key.key, now.wall, reply);
  out.answer(routed.origin(), std::move(reply));
  return true;
}

RecentObject* GetCoordinator::plain_copy(const KeyRef& key, const Route& route) {
  RecentObject* own = objects_.recent(key);
  if (!own || !own->is_plain(route.bucket.kind) || !identity_.copy_counts(key.slot())) {
    return nullptr;
  }
  own->note_use();
  return own;
}

/// This node's own copy or, where it is no owner, the hints that it keeps. True when the owners'
/// digests can be compared with it.
bool GetCoordinator::read_local(Now now, Flight& flight) {
  const NodeId& self = identity_.id();
  if (flight.phase.is_asked(self)) {
    RecentObject* own =
        flight.explain.is_on() ? nullptr : plain_copy(flight.key_ref(), flight.route);
    if (own != nullptr) {
      flight.phase.add_plain_local(self, own->encoded(), own->digest());
      return true;
    }
    auto local = objects_.load_encoded(flight.key_ref());
    if (local && !identity_.copy_counts(flight.route.slot())) flight.phase.set_incomplete(self);
    return flight.phase.add_local(now, self, std::move(local), flight.explain);
  }
  flight.phase.ask_fallback(self);
  const Route& route = flight.route;
  const auto kept = hints_.find(route.owners, flight.key_ref(), route.bucket.kind);
  Result<Bytes> encoded = kept ? Result<Bytes>(kept->is_absent() ? Bytes() : encode_object(*kept))
                               : Result<Bytes>(fail(kept.error()));
  flight.phase.add_local(now, self, std::move(encoded), flight.explain);
  return false;
}

void GetCoordinator::spare_owners(Now now, Flight& flight) const {
  // With several datacenters the nearest to the slot may be the farthest from here.
  if (flight.repair != ReadRepair::off || !flight.route.datacenters.empty()) return;
  const QuorumTally& tally = flight.phase.tally();
  int needed = tally.required() - tally.success_count();
  for (const NodeId& owner : flight.route.owners) {
    if (owner == identity_.id() || !peers_.is_usable(owner)) continue;
    if (needed-- <= 0) flight.spared.push_back(owner);
  }
  if (flight.spared.empty()) return;
  flight.wake_at = std::min(flight.wake_at, now.steady + options_.hedge_after);
}

void GetCoordinator::ask_spared(Now now, Flights::iterator at, Outbox& out) {
  auto& [id, flight] = *at;
  ShortList<NodeId> asked;
  for (const NodeId& owner : flight.spared) {
    if (peers_.is_usable(owner)) {
      asked.push_back(owner);
      flight.explain.note(now.steady, ExplainKind::sent, owner);
    } else {
      flight.phase.add_failure(owner, ErrorCode::no_nodes_available);
    }
  }
  flight.spared.clear();
  sometimes(Sometimes::read_asked_spared_owner);
  if (!asked.empty()) out.send(asked, id, ReplicaGet{flight.envelope(), true});
}

void GetCoordinator::ask(Now now, Flights::iterator at, bool local_ok, Outbox& out) {
  auto& [id, flight] = *at;
  ShortList<NodeId> asked;
  int lost = 0;
  for (const NodeId& owner : flight.route.owners) {
    if (owner == identity_.id()) continue;
    if (std::ranges::find(flight.spared, owner) != flight.spared.end()) continue;
    if (peers_.is_usable(owner)) {
      asked.push_back(owner);
      flight.explain.note(now.steady, ExplainKind::sent, owner);
      continue;
    }
    ++lost;
    flight.explain.note(now.steady, ExplainKind::skipped, owner);
  }
  // Without a good copy of our own there is nothing to compare a digest with.
  if (!asked.empty()) out.send(asked, id, ReplicaGet{flight.envelope(), local_ok});
  if (lost == 0) return;  // those that were spared are usable
  // Fallbacks are asked before the owners are given up, so that the quorum is not out of reach.
  if (flight.route.is_sloppy) {
    for (; lost > 0; --lost) ask_fallback(now, id, flight, out);
  }
  for (const NodeId& owner : flight.route.owners) {
    if (owner != identity_.id() && !peers_.is_usable(owner)) {
      flight.phase.add_failure(owner, ErrorCode::no_nodes_available);
    }
  }
}

void GetCoordinator::ask_others(Flights::iterator at, Outbox& out) {
  auto& [id, flight] = *at;
  ShortList<NodeId> asked;
  for (const NodeId& owner : flight.route.others) {
    if (!flight.route.is_owner(owner) && peers_.is_usable(owner)) asked.push_back(owner);
  }
  if (!asked.empty()) out.send(asked, id, ReplicaGet{flight.envelope(), true});
}

void GetCoordinator::ask_fallback(Now now, RequestId id, Flight& flight, Outbox& out) {
  const Route& route = flight.route;
  while (flight.fallbacks_used < route.fallbacks.size()) {
    const NodeId& node = route.fallbacks[flight.fallbacks_used++];
    if (!peers_.is_usable(node) || flight.phase.is_asked(node)) continue;
    flight.phase.ask_fallback(node);
    sometimes(Sometimes::read_asked_fallback);
    flight.explain.note(now.steady, ExplainKind::sent, node);
    return out.send(node, id, HintGet{flight.envelope(), route.owners});
  }
}

void GetCoordinator::handle_message(Now now, const Origin& from, ReplicaGetReply&& reply,
                                    Outbox& out) {
  const auto at = in_flight_.find(from.request);
  if (at == in_flight_.end() || !at->second.is_asked(from.node)) return;
  Flight& flight = at->second;
  if (flight.is_settled) return;
  if (!flight.phase.is_asked(from.node)) {
    flight.repairs.note_other_owner(from.node, reply.digest);
    return advance(now, at, out);
  }
  if (reply.is_incomplete) {
    const bool is_news = !flight.phase.is_incomplete(from.node);
    flight.phase.set_incomplete(from.node);
    // As for an owner that is down: while it counts as pending, so that the quorum stays in reach.
    if (is_news && flight.route.is_sloppy && flight.stage == Stage::reading) {
      ask_fallback(now, from.request, flight, out);
    }
  }
  if (flight.phase.add_reply(now, from.node, std::move(reply), flight.explain)) {
    sometimes(Sometimes::digest_differed);
    out.answer(from, ReplicaGet{flight.envelope(), false});
  }
  advance(now, at, out);
}

void GetCoordinator::handle_message(Now now, const Origin& from, const ReplicaPutReply& reply,
                                    Outbox& out) {
  const auto at = in_flight_.find(from.request);
  if (at == in_flight_.end() || !at->second.repairs.was_sent_to(from.node)) return;
  identity_.peers().hear(from.node, reply.progress);
  if (at->second.stage != Stage::repairing) return end_repair(at, from.node);
  at->second.repairs.note_finished(from.node);
  at->second.explain.note(now.steady, ExplainKind::repaired, from.node);
  at->second.repairs.note_holder(from.node);
  continue_repairing(now, at, out);
}

void GetCoordinator::handle_message(Now now, const Origin& from, const ReplicaError& error,
                                    Outbox& out) {
  const auto at = in_flight_.find(from.request);
  if (at == in_flight_.end() || !at->second.is_asked(from.node)) return;
  if (error.reap_epoch != 0) return repair_again(at, from.node, error.reap_epoch, out);
  // The read begins again when this node has the owner's layout.
  if (error.error.code == ErrorCode::stale_layout) return;
  if (at->second.is_settled) return end_repair(at, from.node);
  at->second.repairs.note_finished(from.node);
  if (error.error.code == ErrorCode::disk_full) at->second.repairs.note_full(from.node);
  at->second.phase.add_failure(from.node, error.error.code);
  at->second.explain.note(now.steady, ExplainKind::failed, from.node);
  advance(now, at, out);
}

void GetCoordinator::handle_peer_down(Now now, const NodeId& peer, Outbox& out) {
  std::vector<RequestId> ids;
  ids.reserve(in_flight_.size());
  for (const auto& [id, flight] : in_flight_) {
    if (flight.phase.tally().is_pending(peer)) ids.push_back(id);
  }
  const ReplicaError error{Error{ErrorCode::no_nodes_available, "the connection was lost"}};
  for (const RequestId id : ids) {
    const auto at = in_flight_.find(id);
    if (at == in_flight_.end()) continue;
    // While the owner still counts as pending, so that the quorum stays in reach.
    if (at->second.route.is_sloppy && at->second.stage == Stage::reading) {
      ask_fallback(now, id, at->second, out);
    }
    handle_message(now, Origin{peer, id}, error, out);
  }
}

void GetCoordinator::handle_new_layout(Now now, const LayoutNews& news, Outbox& out) {
  std::vector<RequestId> ids;
  for (const auto& [id, flight] : in_flight_) ids.push_back(id);
  for (const RequestId id : ids) {
    const auto at = in_flight_.find(id);
    if (at == in_flight_.end()) continue;
    Flight& flight = at->second;
    const bool is_over = flight.deadline <= now.steady;
    if (news.cleared.contains(BytesView(flight.request.head.bucket))) {
      // What it has read must neither be returned nor used for a repair.
      if (flight.stage != Stage::replied) out.answer(flight.client, moved_away());
      forget(at);
    } else if (flight.stage == Stage::replied && news.has_new_places) {
      // Those that it would repair may own the key no more.
      forget(at);
    } else if (flight.stage == Stage::replied) {
      flight.route.layout.version = news.view.version();
      ask_late_owners(at, out);
    } else if (!is_over) {
      sometimes(Sometimes::read_began_again);
      Message message{flight.client.request, std::move(flight.request)};
      RequestHead& head = get_as<GetRequest>(message.body).head;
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
}

void GetCoordinator::ask_late_owners(Flights::iterator at, Outbox& out) {
  auto& [id, flight] = *at;
  // Nothing but repairs depends on their answers, so those of the old layout are as good.
  if (!flight.is_settled) {
    return out.send(flight.phase.owners_pending(), id, ReplicaGet{flight.envelope(), true});
  }
  out.send(flight.repairs.unacknowledged(), id,
           ReplicaPut{flight.envelope(), flight.phase.joined_encoded(), {}, identity_.progress()});
}

void GetCoordinator::handle_timer(Now now, TimerId, Outbox& out) {
  for (const RequestId id : deadlines_.take_expired(now.steady, out)) {
    const auto at = in_flight_.find(id);
    if (at == in_flight_.end()) continue;
    Flight& flight = at->second;
    if (flight.stage == Stage::replied) {
      // Owners that have not answered by now are not waited for.
      settle(now, at, out);
    } else if (now.steady >= flight.deadline) {
      sometimes(Sometimes::read_timed_out);
      fail_flight(now, at, true, out);
    } else if (!flight.spared.empty()) {
      flight.wake_at = std::min(flight.deadline, now.steady + options_.hint_timeout);
      deadlines_.add(flight.wake_at, id, out);
      ask_spared(now, at, out);
      advance(now, at, out);
    } else {
      flight.wake_at = flight.deadline;
      deadlines_.add(flight.wake_at, id, out);
      for (const NodeId& owner : flight.phase.owners_pending()) {
        flight.explain.note(now.steady, ExplainKind::silent, owner);
        if (flight.route.is_sloppy && flight.stage == Stage::reading) {
          ask_fallback(now, id, flight, out);
        }
      }
    }
  }
}

void GetCoordinator::advance(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  // The reply will be a second copy, which matters for a large object.
  const std::size_t read = flight.phase.bytes();
  const bool reserves = flight.stage == Stage::reading && read > kFrameBodyBytesMax;
  set_bytes(flight, (reserves ? 2 : 1) * read + flight.repairs.shown().size() +
                        (flight.reply ? flight.reply->object.size() : 0));
  if (flight.stage == Stage::repairing) return continue_repairing(now, at, out);
  if (flight.stage == Stage::reading) {
    if (!flight.spared.empty() && flight.phase.lacks_without(flight.spared.size())) {
      ask_spared(now, at, out);
    }
    const QuorumState state = flight.phase.state();
    if (state == QuorumState::waiting) return;
    if (state == QuorumState::failed) return fail_flight(now, at, false, out);
    flight.explain.note(now.steady, ExplainKind::quorum_met, identity_.id());
    sometimes(Sometimes::read_met_despite_failures, !flight.phase.errors().empty());
    sometimes(Sometimes::read_met_with_fallback, !flight.phase.is_strict());
    if (flight.repair == ReadRepair::blocking) return begin_repairing(now, at, out);
    reply(now, flight, out);
    if (flight.repair == ReadRepair::off) return forget(at);
  }
  forget_if_done(now, at, out);
}

void GetCoordinator::forget_if_done(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (flight.phase.has_owners_pending()) {
    if (flight.wake_at < flight.settle_at) {
      // A client's short deadline is no reason to leave behind owners that are merely slower.
      sometimes(Sometimes::hurried_read_settled_later);
      deadlines_.remove(flight.wake_at, at->first);
      flight.wake_at = flight.settle_at;
      deadlines_.add(flight.wake_at, at->first, out);
    }
    return forget_oldest_replied(now, out);
  }
  settle(now, at, out);
}

GetReply GetCoordinator::make_reply(Now now, const Flight& flight) const {
  const ReadPhase& phase = flight.phase;
  Bytes object = phase.encoded(now.wall);
  if (flight.request.context_only) object = without_values(object);
  // This node may have lost its own records of reaped tombstones, or never had them.
  Context forgotten = fence_.forgotten(flight.key_ref());
  if (!phase.forgotten().empty()) forgotten.join(phase.forgotten());
  return {.object = std::move(object),
          .answered = phase.owners_answered(),
          .fallbacks = phase.fallbacks_answered(),
          .all_answered = phase.all_owners_answered() && !flight.route.is_partial,
          .is_strict = phase.is_strict(),
          .forgotten = std::move(forgotten)};
}

void GetCoordinator::reply(Now now, Flight& flight, Outbox& out) {
  GetReply reply =
      flight.stage == Stage::repairing ? std::move(*flight.reply) : make_reply(now, flight);
  if (flight.stage == Stage::reading) note_planned_repair(now, flight);
  flight.stage = Stage::replied;
  ++replied_count_;
  flight.explain.note(now.steady, ExplainKind::replied, identity_.id());
  reply.explain = flight.explain.record();
  operations_.read(flight.request.operation, flight.request.head.key, now.wall, reply);
  out.answer(flight.client, std::move(reply));
}

void GetCoordinator::fail_flight(Now now, Flights::iterator at, bool timed_out, Outbox& out) {
  Flight& flight = at->second;
  flight.explain.note(now.steady, ExplainKind::replied, identity_.id());
  ErrorReply error = flight.stage == Stage::repairing
                         ? refused(ErrorCode::quorum_timeout,
                                   "too few owners acknowledged the read repair in time")
                         : quorum_not_met(flight.phase.tally(), timed_out, flight.phase.errors());
  error.alive =
      static_cast<std::uint16_t>(peers_.usable_count(flight.route.owners, identity_.id()));
  error.explain = flight.explain.record();
  out.answer(flight.client, std::move(error));
  forget(at);
}

void GetCoordinator::forget_oldest_replied(Now now, Outbox& out) {
  if (replied_count_ <= options_.settling_max) return;
  // Ids grow: the oldest comes first.
  const auto oldest = std::find_if(in_flight_.begin(), in_flight_.end(), [](const auto& entry) {
    return entry.second.stage == Stage::replied;
  });
  if (!oldest->second.is_settled) repair(now, oldest, out);
  forget(oldest);
}

void GetCoordinator::forget(Flights::iterator at) {
  if (at->second.stage == Stage::replied) --replied_count_;
  set_bytes(at->second, 0);
  deadlines_.remove(at->second.wake_at, at->first);
  in_flight_.erase(at);
}

void GetCoordinator::repair(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (flight.repair == ReadRepair::off) return;
  // Hints that were read are in the join too, so agreement among owners alone is not enough.
  if (flight.phase.is_unanimous()) return;
  const Bytes object = flight.phase.joined_encoded();
  send_repair(now, at, {flight.repairs.plan_background(flight.phase, object), object}, out);
}

void GetCoordinator::note_planned_repair(Now now, Flight& flight) {
  if (!flight.explain.is_on() || flight.repair == ReadRepair::off) return;
  if (flight.phase.is_unanimous()) return;
  const Hash128 digest = digest_of_object(flight.phase.joined_encoded());
  for (const NodeId& owner : flight.phase.owners_behind(digest)) {
    flight.explain.note(now.steady, ExplainKind::repair_planned, owner);
  }
}

void GetCoordinator::send_repair(Now now, Flights::iterator at, Repair repair, Outbox& out) {
  auto& [id, flight] = *at;
  auto& [owners, object] = repair;
  repaired_count_ += owners.size();
  sometimes(Sometimes::read_repaired, !owners.empty());
  const auto self = std::find(owners.begin(), owners.end(), identity_.id());
  if (self != owners.end()) {
    owners.erase(self);
    // A copy that cannot be read or written stays as it is, and does not count as a holder.
    const auto merged = objects_.merge(flight.key_ref(), flight.route.bucket.kind, object);
    flight.repairs.note_local_repair(identity_.id(), merged.has_value());
    if (!merged && merged.error().code == ErrorCode::disk_full) {
      flight.repairs.note_full(identity_.id());
    }
  }
  for (const NodeId& owner : owners) {
    flight.explain.note(now.steady, ExplainKind::repair_sent, owner);
    flight.repairs.note_sent(owner);
  }
  out.send(owners, id, ReplicaPut{flight.envelope(), object, {}, identity_.progress()});
}

void GetCoordinator::repair_again(Flights::iterator at, const NodeId& owner, std::uint64_t epoch,
                                  Outbox& out) {
  auto& [id, flight] = *at;
  if (!flight.repairs.was_sent_to(owner)) return;
  sometimes(Sometimes::read_repair_passed_fence_again);
  // No round takes a key that is being read here, so none forgot it under the owner's epoch.
  fence_.follow(epoch);
  flight.route.layout.reap_epoch = fence_.epoch();
  const Bytes object =
      flight.stage == Stage::repairing ? flight.repairs.shown() : flight.phase.joined_encoded();
  out.send(owner, id, ReplicaPut{flight.envelope(), object, {}, identity_.progress()});
}

void GetCoordinator::end_repair(Flights::iterator at, const NodeId& owner) {
  at->second.repairs.note_finished(owner);
  if (at->second.is_settled && at->second.repairs.unacknowledged().empty()) forget(at);
}

void GetCoordinator::settle(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (!flight.is_settled) repair(now, at, out);
  if (flight.is_settled || flight.repairs.unacknowledged().empty()) return forget(at);
  flight.is_settled = true;
  deadlines_.remove(flight.wake_at, at->first);
  flight.wake_at = now.steady + options_.hint_timeout;
  deadlines_.add(flight.wake_at, at->first, out);
}

// The reply is made now: it names the nodes whose answers are in it. An owner that answers while
// others are repaired may bring more; this read does not show that, and does not claim to.
void GetCoordinator::begin_repairing(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  flight.stage = Stage::repairing;
  flight.reply = std::make_unique<GetReply>(make_reply(now, flight));
  flight.repairs.begin_blocking(flight.phase.joined_encoded());
  continue_repairing(now, at, out);
}

void GetCoordinator::continue_repairing(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  std::vector<NodeId> lacking = flight.repairs.plan_blocking(flight.phase);
  if (!lacking.empty()) send_repair(now, at, {std::move(lacking), flight.repairs.shown()}, out);
  const QuorumGroups groups = flight.route.groups_that_meet(flight.r, identity_.id());
  // A session repeats a stale read with all owners, and expects the guarantee of its own R.
  const bool needs_all = flight.r == QuorumSize::all();
  if (needs_all ? flight.repairs.has_met_full_disk() : flight.repairs.lacks_space(groups)) {
    out.answer(flight.client,
               refused(ErrorCode::disk_full,
                       "a blocking read repair needs owners whose disks are full; free space on "
                       "them, or read with background repair"));
    return forget(at);
  }
  const bool is_held =
      flight.repairs.is_held_by(groups) &&
      (!needs_all || flight.repairs.is_held_by_all(flight.phase.owners_answered()));
  if (!is_held && !canary(Canary::blocking_repair_skipped)) return;
  sometimes(Sometimes::read_waited_for_repair, flight.repairs.has_sent_any());
  reply(now, flight, out);
  forget_if_done(now, at, out);
}

}  // namespace dynakv
