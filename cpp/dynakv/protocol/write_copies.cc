// How a WriteCoordinator makes a write's copies: its own, the owners', and the hints of the nodes
// that stand in.
#include <algorithm>
#include <map>
#include <utility>

#include "dynakv/domain/object_format.h"
#include "dynakv/domain/object_kinds.h"
#include "dynakv/protocol/canary.h"
#include "dynakv/protocol/cluster_view.h"
#include "dynakv/protocol/request_error.h"
#include "dynakv/protocol/request_parameters.h"
#include "dynakv/protocol/sometimes.h"
#include "dynakv/protocol/write_coordinator.h"

namespace dynakv {

namespace {

/// Of a register; before all others when it was never written.
HybridTime newest_stamp(const Object& object) {
  return object.siblings().empty() ? HybridTime{} : object.siblings().front().payload.written_at;
}

}  // namespace

void WriteCoordinator::store(Now now, Flights::iterator at, const Context& seen, Outbox& out) {
  Flight& flight = at->second;
  flight.written_kind = flight.kind();
  auto encoded =
      flight.is_owner ? apply_as_owner(now, flight, seen) : apply_as_fallback(now, flight, seen);
  if (!encoded) {
    reply(now, flight, refused(encoded.error()), out);
    return forget(at);
  }
  // From here on the value is in the messages that carry it. A fallback keeps what it wrote.
  set_bytes(flight, flight.is_owner ? 0 : encoded->size());
  release(flight.request.value);
  send_copies(now, at, std::move(*encoded), out);
}

void WriteCoordinator::send_copies(Now now, Flights::iterator at, Bytes&& object, Outbox& out) {
  Flight& flight = at->second;
  const QuorumGroups groups = flight.route.write_groups(flight.w, identity_.id());
  flight.copies.begin(flight.route.is_sloppy, groups);
  if (!flight.is_owner && flight.copies.is_asked(flight.hinted_for)) {
    // The owner's place: the hint that this node has written.
    flight.copies.add_failed(flight.hinted_for);
    flight.copies.add_stand_in(identity_.id(), flight.hinted_for);
    ++hinted_count_;
  }
  // Counts for nothing when the slot has moved away from here.
  if (flight.copies.add_held(identity_.id())) {
    flight.explain.note(now.steady, flight.is_owner ? ExplainKind::acked : ExplainKind::hint_stored,
                        identity_.id(), flight.hinted_for);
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
  if (!others.empty()) send_to(others, at, std::move(object), out);
  if (!flight.node_errors.empty()) stand_in(now, at, out);
  advance(now, at, out);
}

void WriteCoordinator::send_to(std::span<const NodeId> owners, Flights::iterator at, Bytes&& object,
                               Outbox& out) {
  auto& [id, flight] = *at;
  ReplicaPut put{flight.envelope(), std::move(object), flight.actor, identity_.promise_step()};
  const auto here = flight.route.datacenter_of(identity_.id());
  if (!here) return out.send(owners, id, std::move(put));
  flight.relayed.clear();
  std::vector<NodeId> near;
  std::map<std::uint16_t, std::vector<NodeId>> distant;
  for (const NodeId& owner : owners) {
    const auto there = flight.route.datacenter_of(owner);
    (there == here ? near : distant[*there]).push_back(owner);
  }
  out.send(near, id, put);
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
  }
}

void WriteCoordinator::send_past_relays(Flights::iterator at, Outbox& out) {
  const RequestId id = at->first;
  auto& flight = at->second;
  std::vector<NodeId> left = std::exchange(flight.relayed, {});
  std::erase_if(
      left, [&](const NodeId& owner) { return flight.copies.owner_awaited_at(owner) != owner; });
  if (left.empty()) return;
  auto object = current_object(flight);
  if (!object) return;
  sometimes(Sometimes::relay_was_passed_by);
  out.send(
      left, id,
      ReplicaPut{flight.envelope(), std::move(*object), flight.actor, identity_.promise_step()});
}

bool WriteCoordinator::send_copies_again(Now now, Flights::iterator at, const ClusterView& view,
                                         Outbox& out) {
  auto object = current_object(at->second);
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
  if (!flight.is_owner && flight.route.is_holder(identity_.id())) {
    // What this node kept for another one is a copy of its own now.
    if (!objects_.merge(flight.key_ref(), flight.kind(), *object)) {
      end(now, at, out);
      return true;
    }
    flight.is_owner = true;
    flight.hinted_for = {};
  }
  flight.w = w_of(flight.request, flight.route.bucket);
  flight.fallbacks_used = 0;
  flight.node_errors.clear();
  send_copies(now, at, std::move(*object), out);
  return true;
}

Result<Bytes> WriteCoordinator::apply_as_owner(Now now, Flight& flight, const Context& seen) {
  const Slot slot = flight.route.slot();
  const bool is_put = flight.request.kind != WriteKind::remove;
  if (is_put && objects_.condition() == StoreCondition::disk_full) {
    sometimes(Sometimes::disk_full_refused);
    return fail(ErrorCode::disk_full,
                "the coordinator's disk is nearly full; nothing was stored; free space on it");
  }
  const KeyRef key = flight.key_ref();
  ObjectTable::Place place = objects_.find(key);
  const bool is_usual = flight.kind() == SimpleObject::kKind && !flight.found;
  if (place.recent == nullptr && is_usual && objects_.has_version_of(key)) {
    auto version = objects_.version_of(key);
    if (version && replaces_all(flight.request, seen, *version)) {
      sometimes(Sometimes::put_needed_no_read);
      return replace_as_owner(now, flight, seen, {place, *version});
    }
  }
  const Result<BytesView> stored = objects_.view(place);
  SimpleObject simple;
  if (stored && is_usual && decode_simple_object(*stored, simple) &&
      replaces_all(flight.request, seen, simple)) {
    return replace_as_owner(now, flight, seen, {place, simple});
  }
  auto loaded = objects_.decode(key, flight.kind(), stored);
  if (!loaded) return fail(loaded.error());
  Object object = as_kind(flight.kind(), std::move(*loaded));
  sometimes(Sometimes::delete_of_unwritten_key, !is_put && object.is_absent());
  // A client that knows more of this node's actor than the node itself proves a lost past (B3).
  actors_.check_against(slot, seen);
  actors_.check_against(slot, object.context());
  // An earlier try may have come to another owner, and a register's newer stamp as well.
  if (flight.found) object.join(*std::exchange(flight.found, nullptr));

  const ObjectOutline before(object);
  object.expire(now.wall);
  const auto next_dot = [&] { return next_dot_of(slot, object.context()); };
  const WriteEvent event{flight.request, seen, next_dot};
  const auto added = events_.add(now, event, object);
  if (!added) return fail(added.error());
  // What was merged may know more of this node's actor than the node itself.
  if (!added->dot) actors_.check_against(slot, object.context());
  Bytes encoded = encode_object(object);
  // A delete of an absent key by a writer that had seen nothing leaves no state.
  if (!object.is_absent()) objects_.save(place, object, encoded);
  flight.actor = actors_.actor_of(slot);
  note_event(flight, *added, before, object);
  sometimes(Sometimes::context_with_gap, !flight.reply.context.isolated().empty());
  return encoded;
}

Bytes WriteCoordinator::replace_as_owner(Now now, Flight& flight, const Context& seen,
                                         OwnCopy own) {
  const Slot slot = flight.route.slot();
  Context& known = own.object.context;
  known.join(seen);
  actors_.check_against(slot, known);
  const Dot dot = next_dot_of(slot, known);
  replace_all(now, flight.request, dot, own.object);
  Bytes encoded = encode_object(own.object);
  objects_.save(own.place, own.object.outline(), encoded);
  flight.actor = actors_.actor_of(slot);
  // Nothing in it is unread: see reply_context().
  flight.reply.context = std::move(known);
  sometimes(Sometimes::context_with_gap, !flight.reply.context.isolated().empty());
  flight.reply.dot = dot;
  return encoded;
}

void WriteCoordinator::note_event(Flight& flight, const AddedEvent& added,
                                  const ObjectOutline& before, const Object& after) const {
  flight.stamp = newest_stamp(after);
  flight.reply.context = reply_context(added.seen, added.dot, before, after);
  flight.reply.has_siblings = after.siblings().size() > 1;
  if (flight.reply.has_siblings) {
    flight.reply.sibling_count = static_cast<std::uint32_t>(after.siblings().size());
    flight.reply.sibling_count_max =
        static_cast<std::uint32_t>(std::min<std::size_t>(options_.sibling_count_max, UINT32_MAX));
  }
  if (added.dot) {
    flight.reply.dot = *added.dot;
  } else {
    flight.left = std::make_unique<ObjectOutline>(after);
  }
}

Dot WriteCoordinator::next_dot_of(Slot slot, const Context& stored) {
  Dot dot = actors_.next_dot(slot);
  if (canary(Canary::counter_of_key)) dot.counter = stored.highest_counter_of(dot.actor) + 1;
  if (canary(Canary::actor_named_by_node)) {
    dot.actor = static_cast<ActorId>(identity_.id().low + to_number(slot));
  }
  return dot;
}

Result<Bytes> WriteCoordinator::apply_as_fallback(Now now, Flight& flight, const Context& seen) {
  const KeyRef key = flight.key_ref();
  sometimes(Sometimes::fallback_coordinated);
  flight.hinted_for = flight.route.owners.front();
  auto draft = hints_.open(now, flight.hinted_for, key, flight.kind());
  if (!draft) return fail(draft.error());
  // What this node keeps for the other owners of the key is known here as well.
  const auto known = hints_.find(flight.route.owners, key, flight.kind());
  if (!known) return fail(known.error());
  join_as(flight.kind(), draft->object, *known);
  draft->object = as_kind(flight.kind(), std::move(draft->object));
  const ObjectOutline before(draft->object);
  draft->object.expire(now.wall);
  const auto next_dot = [&] { return hints_.next_dot(*draft, seen); };
  const WriteEvent event{flight.request, seen, next_dot};
  const auto added = events_.add(now, event, draft->object);
  if (!added) return fail(added.error());
  note_event(flight, *added, before, draft->object);
  Bytes encoded = encode_object(draft->object);
  flight.written = std::make_unique<Object>(draft->object);
  hints_.save(std::move(*draft));
  return encoded;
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
  auto object = current_object(flight);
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
  auto object = current_object(flight);
  if (owner.is_nil() || !object) return false;
  sometimes(Sometimes::write_passed_fence_again);
  // This node holds the write, so its key cannot be reaped under an epoch that it goes to now.
  fence_.follow(reap_epoch);
  flight.route.layout.reap_epoch = reap_epoch;
  const Progress step = identity_.promise_step();
  if (owner == to) {
    out.send(to, id, ReplicaPut{flight.envelope(), std::move(*object), flight.actor, step});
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
  bool is_kept = false;
  if (flight.is_owner) {
    is_kept = hints_.keep_marker(now, owner, flight.key_ref(), flight.kind());
  } else if (const auto object = known_as_fallback(flight)) {
    is_kept = hints_.keep(now, owner, flight.key_ref(), *object).has_value();
  }
  // A hint that is refused leaves the owner to read repair and anti-entropy.
  sometimes(Sometimes::coordinator_kept_hint, is_kept);
  if (is_kept) ++hinted_count_;
  flight.copies.cover(owner);
}

Result<Bytes> WriteCoordinator::current_object(const Flight& flight) {
  if (flight.is_owner) {
    auto own = objects_.load_encoded(flight.key_ref());
    if (own && own->empty()) own = encode_object(Object(flight.written_kind));
    if (own && !has_write(flight, *own)) {
      return fail(ErrorCode::corruption, "this node's copy was damaged, and the write is gone");
    }
    return own;
  }
  const auto object = known_as_fallback(flight);
  if (!object) return fail(object.error());
  return encode_object(*object);
}

bool WriteCoordinator::has_write(const Flight& flight, BytesView own) {
  const auto outline = decode_outline(own);
  if (!outline) return false;
  // It was converted for a later write.
  if (outline->kind != flight.written_kind) return true;
  switch (traits_of(outline->kind).join_rule) {
    case JoinRule::causal:
      return flight.left ? outline->includes(*flight.left)
                         : outline->context.covers(flight.reply.dot);
    case JoinRule::latest_timestamp:
      // A newer write may have replaced this one without recording its dot.
      return newest_stamp(decode_object(own).value()) >= flight.stamp;
  }
  return false;
}

Result<Object> WriteCoordinator::known_as_fallback(const Flight& flight) {
  auto object = hints_.find(flight.route.owners, flight.key_ref(), flight.kind());
  if (object) join_as(flight.kind(), *object, *flight.written);
  return object;
}

}  // namespace dynakv
