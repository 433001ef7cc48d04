#include "dynakv/protocol/requests/reads/get_coordinator.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/membership/node_health.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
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
  for (const auto& [id, get] : gets_) keys.insert(context_scope(get.read.key()));
}

bool GetCoordinator::report_waits(Instant now, NodeHealth& health) const {
  gets_.for_oldest([&](const Get& get) {
    const Instant since = get.deadline() - get.read.request.head.time_left;
    for (const auto& [node, answer] : get.read.answers.tally().asked()) {
      if (answer == QuorumTally::Answer::pending) health.note_waiting(now, node, since);
    }
  });
  return !gets_.empty();
}

void GetCoordinator::add_to(Counters& counters) const {
  counters["read_repairs"] += repair_shared_.repaired_count;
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
  const RequestId id = ids_.next(identity_.progress());
  explain.set_request(id);
  QuorumGroups groups;
  if (r == QuorumSize::each_majority()) groups = route.read_groups(r, self);
  const bool is_joint = groups.count() > 1;
  const auto at = gets_.add(id, now, routed.origin(), id, std::move(request), std::move(route),
                            is_joint ? groups.required_in_all() : reach.required, *this);
  Get& get = at->second;
  PendingRead& read = get.read;
  read.r = r;
  read.repair = repair_of(read.request, read.route.bucket);
  read.explain = std::move(explain);
  if (is_joint) read.answers.set_groups(std::move(groups));
  get.fan_out.prepare(now, read);
  Instant wake_at = std::min(get.deadline(), get.settle_at);
  // A stalled node may have recovered, so it gets a short timeout rather than none.
  if (get.fan_out.has_reserve() || peers_.has_sick()) {
    wake_at = std::min(wake_at, now.steady + options_.hedge_after);
  }
  gets_.wake(at, wake_at, out);
  get.fan_out.ask_owners(now, read, out);
  advance(now, at, out);
}

void GetCoordinator::handle_message(Now now, const Origin& from, ReplicaGetReply&& reply,
                                    Outbox& out) {
  const auto at = gets_.find(from.request);
  if (at == gets_.end()) return;
  Get& get = at->second;
  if (!get.read.is_asked(from.node) || get.repairs.has_sent_final()) return;
  if (get.read.answers.is_asked(from.node)) {
    get.fan_out.add_reply(now, get.read, from.node, std::move(reply), out);
  } else {
    get.repairs.note_other_owner(from.node, reply.digest);
  }
  advance(now, at, out);
}

void GetCoordinator::advance(Now now, Gets::iterator at, Outbox& out) {
  Get& get = at->second;
  if (get.fan_out.has_deferred()) get.fan_out.fetch_deferred(now, get.read, out);
  const std::size_t joined = get.read.answers.bytes();
  const std::size_t kept = joined + get.repairs.bytes();
  if (get.is_replied()) {
    gets_.set_bytes(get, kept);
    await_late_owners(now, at, out);
  } else if (get.held_reply) {
    gets_.set_bytes(get, kept + get.held_reply->object.size());
    await_blocking_repair(now, at, out);
  } else {
    // The reply will be a second copy.
    gets_.set_bytes(get, kept + joined);
    await_quorum(now, at, out);
  }
}

void GetCoordinator::await_quorum(Now now, Gets::iterator at, Outbox& out) {
  Get& get = at->second;
  PendingRead& read = get.read;
  if (get.fan_out.needs_reserve(read)) get.fan_out.ask_reserve(now, read, out);
  const bool is_degraded = read.request.accepts_one_owner && read.answers.has_fallbacks();
  const QuorumState state = is_degraded ? state_with_one_owner(get) : read.answers.state();
  if (state == QuorumState::waiting) return;
  if (state == QuorumState::failed) return fail_get(now, at, false, out);
  get.fan_out.note_quorum_met();
  read.explain.note(now.steady, ExplainKind::quorum_met, identity_.id());
  sometimes(Sometimes::read_met_despite_failures, !read.answers.errors().empty());
  sometimes(Sometimes::read_met_with_fallback, !read.answers.is_strict());

  // The reply names the nodes whose answers are in it, so later answers cannot change it.
  GetReply result = make_reply(now, read);
  if (read.repair == ReadRepair::off) {
    reply(now, get, std::move(result), out);
    gets_.erase(at);
  } else if (read.repair == ReadRepair::blocking) {
    get.held_reply = std::make_unique<GetReply>(std::move(result));
    get.repairs.begin_blocking(read);
    await_blocking_repair(now, at, out);
  } else {
    ReadRepairer::explain_plan(now, read);
    reply(now, get, std::move(result), out);
    await_late_owners(now, at, out);
  }
}

QuorumState GetCoordinator::state_with_one_owner(Get& get) {
  ReadPhase& answers = get.read.answers;
  const QuorumState state = answers.state();
  if (answers.is_strict() || get.read.repair == ReadRepair::blocking || needs_owners(get.read.r)) {
    return state;
  }
  // The read before an overwrite or a delete must not miss what a reachable owner has.
  if (state == QuorumState::met && !get.read.request.context_only) return state;
  if (!get.fan_out.is_exhausted(get.read)) return QuorumState::waiting;
  if (answers.count_empty_fallbacks()) return QuorumState::met;
  return answers.tally().all_answered() ? QuorumState::failed : QuorumState::waiting;
}

void GetCoordinator::await_blocking_repair(Now now, Gets::iterator at, Outbox& out) {
  Get& get = at->second;
  switch (get.repairs.continue_blocking(now, get.read, out)) {
    case QuorumState::waiting:
      return;
    case QuorumState::met:
      reply(now, get, std::move(*get.held_reply), out);
      get.held_reply.reset();
      return await_late_owners(now, at, out);
    case QuorumState::failed:
      gets_.reply(get,
                  refused(ErrorCode::disk_full,
                          "a blocking read repair needs owners whose disks are full; free space on "
                          "them, or read with background repair"),
                  out);
      return gets_.erase(at);
  }
}

void GetCoordinator::await_late_owners(Now now, Gets::iterator at, Outbox& out) {
  Get& get = at->second;
  if (!get.read.answers.has_owners_pending()) return settle(now, at, out);
  if (gets_.wakes_before(get, get.settle_at)) {
    // A client's short deadline is no reason to leave behind owners that are merely slower.
    sometimes(Sometimes::hurried_read_settled_later);
    gets_.wake(at, get.settle_at, out);
  }
  const auto oldest = gets_.oldest_replied_beyond(options_.settling_max);
  if (oldest == gets_.end()) return;
  ReadRepairer& repairs = oldest->second.repairs;
  if (!repairs.has_sent_final()) repairs.send_final(now, oldest->second.read, out);
  gets_.erase(oldest);
}

void GetCoordinator::settle(Now now, Gets::iterator at, Outbox& out) {
  Get& get = at->second;
  get.repairs.send_final(now, get.read, out);
  if (get.repairs.is_finished()) return gets_.erase(at);
  gets_.wake(at, now.steady + options_.hint_timeout, out);
}

GetReply GetCoordinator::make_reply(Now now, const PendingRead& read) const {
  const ReadPhase& phase = read.answers;
  Bytes object = phase.encoded(now.wall);
  if (read.request.context_only) object = without_values(object);
  // This node may have lost its own records of reaped tombstones, or never had them.
  Context forgotten = fence_.forgotten(read.key());
  if (!phase.forgotten().empty()) forgotten.join(phase.forgotten());
  return {.object = std::move(object),
          .answered = phase.owners_answered(),
          .fallbacks = phase.fallbacks_answered(),
          .all_answered = phase.all_owners_answered() && !read.route.is_partial,
          .is_strict = phase.is_strict(),
          .forgotten = std::move(forgotten),
          .time_ms = now.wall.milliseconds};
}

void GetCoordinator::reply(Now now, Get& get, GetReply&& result, Outbox& out) {
  PendingRead& read = get.read;
  read.explain.note(now.steady, ExplainKind::replied, identity_.id());
  result.explain = read.explain.record();
  operations_.read(read.request.operation, read.request.head.key, now.wall, result);
  if (read.request.is_direct && result.object.size() > kDirectReadBytesMax) result = {};
  gets_.reply(get, std::move(result), out);
}

void GetCoordinator::fail_get(Now now, Gets::iterator at, bool timed_out, Outbox& out) {
  Get& get = at->second;
  PendingRead& read = get.read;
  read.explain.note(now.steady, ExplainKind::replied, identity_.id());
  ErrorReply error = get.held_reply
                         ? refused(ErrorCode::quorum_timeout,
                                   "too few owners acknowledged the read repair in time")
                         : quorum_not_met(read.answers.tally(), timed_out, read.answers.errors());
  error.alive = static_cast<std::uint16_t>(peers_.usable_count(read.route.owners, identity_.id()));
  error.explain = read.explain.record();
  gets_.reply(get, std::move(error), out);
  gets_.erase(at);
}

void GetCoordinator::handle_message(Now now, const Origin& from, const ReplicaPutReply& reply,
                                    Outbox& out) {
  repair_shared_.links.note_answered(now.steady, from);
  const auto at = gets_.find(from.request);
  if (at == gets_.end()) return;
  Get& get = at->second;
  if (!get.repairs.add_acknowledgement(now, get.read, from.node, reply)) return;
  if (get.held_reply) return await_blocking_repair(now, at, out);
  if (get.repairs.is_finished()) gets_.erase(at);
}

void GetCoordinator::handle_message(Now now, const Origin& from, const ReplicaError& error,
                                    Outbox& out) {
  repair_shared_.links.note_answered(now.steady, from);
  const auto at = gets_.find(from.request);
  if (at == gets_.end() || !at->second.read.is_asked(from.node)) return;
  Get& get = at->second;
  if (error.reap_epoch != 0) {
    return get.repairs.send_again(get.read, from.node, error.reap_epoch, out);
  }
  // The read begins again when this node has the owner's layout.
  if (error.error.code == ErrorCode::stale_layout) return;
  get.repairs.add_error(from.node, error.error.code);
  if (get.repairs.is_finished()) return gets_.erase(at);
  if (get.repairs.has_sent_final()) return;
  get.read.answers.add_failure(from.node, error.error.code);
  get.read.explain.note(now.steady, ExplainKind::failed, from.node);
  advance(now, at, out);
}

void GetCoordinator::handle_peer_down(Now now, const NodeId& peer, Outbox& out) {
  const ReplicaError error{Error{ErrorCode::no_nodes_available, "the connection was lost"}};
  gets_.for_each([&](Gets::iterator at) {
    Get& get = at->second;
    if (!get.read.answers.tally().is_pending(peer)) return;
    get.fan_out.ask_fallback(now, get.read, out);
    handle_message(now, Origin{peer, at->first}, error, out);
  });
}

void GetCoordinator::handle_timer(Now now, TimerId, Outbox& out) {
  gets_.for_each_due(now.steady, out, [&](Gets::iterator at) {
    Get& get = at->second;
    if (get.repairs.has_sent_final()) {
      gets_.erase(at);
    } else if (get.is_replied()) {
      settle(now, at, out);
    } else if (now.steady >= get.deadline()) {
      sometimes(Sometimes::read_timed_out);
      fail_get(now, at, true, out);
    } else {
      const bool is_early = now.steady < get.settle_at || get.fan_out.has_reserve();
      const Instant next =
          now.steady < get.settle_at ? get.settle_at : now.steady + options_.hint_timeout;
      gets_.wake(at, std::min(get.deadline(), next), out);
      if (get.fan_out.has_reserve()) get.fan_out.ask_reserve(now, get.read, out);
      get.fan_out.time_out(now, get.read, is_early, out);
      if (!get.held_reply) advance(now, at, out);
    }
  });
}

void GetCoordinator::handle_new_layout(Now now, const LayoutNews& news, Outbox& out) {
  gets_.for_each([&](Gets::iterator at) {
    Get& get = at->second;
    PendingRead& read = get.read;
    if (news.cleared.contains(BytesView(read.request.head.bucket))) {
      // What it has read must neither be returned nor used for a repair.
      if (!get.is_replied()) gets_.reply(get, moved_away(), out);
      gets_.erase(at);
    } else if (!get.is_replied()) {
      if (now.steady < get.deadline()) begin_again(now, at, news.view, out);
    } else if (news.has_new_places) {
      // Those that it would repair may own the key no more.
      gets_.erase(at);
    } else {
      // Late owners may have refused the old layout. Only repairs depend on the answers now, so
      // those under the old layout still count.
      read.route.layout.version = news.view.version();
      if (get.repairs.has_sent_final()) return get.repairs.send_unacknowledged(read, out);
      out.send(read.answers.owners_pending(), read.id, ReplicaGet{read.envelope(), true});
    }
  });
}

void GetCoordinator::begin_again(Now now, Gets::iterator at, const ClusterView& view, Outbox& out) {
  sometimes(Sometimes::read_began_again);
  PendingRead& read = at->second.read;
  Route route = view.route_to(read.key(), read.request.head.mode);
  GetRequest request = std::move(read.request);
  request.head.time_left = at->second.deadline() - now.steady;
  const Origin client = gets_.withdraw(at);
  if (!view.coordinates(identity_.id(), route)) return out.answer(client, moved_away());
  Message message{client.request, std::move(request)};
  handle_request(now, {client.node, message, route}, out);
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
  const RecentObject* own = route.is_owner(identity_.id())
                                ? fan_out_shared_.plain_replica(key, route, need_of(request))
                                : nullptr;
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

}  // namespace dynakv
