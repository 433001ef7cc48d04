#include "dynakv/protocol/requests/replica.h"

#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/premise.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/multi_get_messages.h"
#include "dynakv/protocol/messages/replication/write_batch.h"

namespace dynakv {
namespace {

KeyRef key_of(const Envelope& envelope) { return {envelope.bucket, envelope.key}; }

}  // namespace

ObjectKind Replica::kind_of(const KeyRef& key) const {
  return view_.layout().properties_of(key.bucket).kind;
}

MachineInputs Replica::inputs() const {
  return {.requests = {kKindOf<ReplicaGet>, kKindOf<ReplicaPut>, kKindOf<RelayedPut>,
                       kKindOf<HintPut>, kKindOf<HintGet>, kKindOf<ReplicaMultiGet>,
                       kKindOf<ReplicaMultiPut>}};
}

void Replica::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void Replica::add_to(Counters& counters) const {
  counters["hints_stored"] += hint_count_;
  counters["replica_gets"] += get_count_;
  counters["replica_puts"] += put_count_;
}

Status Replica::read(const ReplicaGet& get, ReplicaGetReply& reply) {
  const KeyRef key = key_of(get.envelope);
  if (get.digest_only) {
    const auto digest = objects_.digest(key);
    if (!digest) return fail(digest.error());
    reply.digest = *digest;
  } else {
    auto encoded = objects_.load_encoded(key);
    if (!encoded) return fail(encoded.error());
    reply.digest = digest_of_object(*encoded);
    reply.object = std::move(*encoded);
  }
  // After the read, which may have found damage.
  reply.is_incomplete = !identity_.copy_counts(key.bucket, key.slot());
  reply.forgotten = fence_.forgotten(key);
  return {};
}

void Replica::handle_message(Now, const Origin& from, const ReplicaGet& get, Outbox& out) {
  ++get_count_;
  ReplicaGetReply reply;
  const Status good = read(get, reply);
  sometimes(Sometimes::damaged_copy_answered_error, !good);
  if (!good) return out.answer(from, ReplicaError{good.error()});
  out.answer(from, std::move(reply));
}

void Replica::handle_message(Now, const Origin& from, const ReplicaMultiGet& get, Outbox& out) {
  get_count_ += get.keys.size();
  ReplicaMultiGetReply reply;
  reply.digests.reserve(get.keys.size());
  std::vector<KeyRef> keys;
  keys.reserve(get.keys.size());
  for (const AskedKey& each : get.keys) keys.emplace_back(get.bucket, each.name);
  objects_.expect(keys);
  for (const KeyRef& key : keys) {
    RecentObject* object = identity_.copy_counts(key.bucket, key.slot())
                               ? objects_.at_hand(key, ReadNeed::version)
                               : nullptr;
    if (object != nullptr) objects_.note_hit(*object);
    reply.digests.push_back(object != nullptr ? object->digest() : Hash128{});
  }
  out.answer(from, std::move(reply));
}

bool Replica::refuse_not_owned(const Origin& from, const KeyRef& key, Outbox& out) const {
  const int copies = view_.layout().copies_of(key.bucket);
  if (view_.ring().owns(identity_.id(), key.slot(), copies)) return false;
  // A hint that was kept for this node when it still owned the key.
  out.answer(from, ReplicaError{{ErrorCode::stale_layout, "this node does not own the key"}});
  return true;
}

bool Replica::refuse_reaped(const Origin& from, const KeyRef& key, BytesView object,
                            const LayoutStamp& sender, Outbox& out) const {
  if (fence_.admits(key, object, sender.reap_epoch)) return false;
  const Error error{ErrorCode::stale, "the object was read before its key's tombstone was reaped"};
  out.answer(from, ReplicaError{error, fence_.epoch()});
  return true;
}

Rivalry Replica::find_rival(const Write& write) {
  const auto version = objects_.version_of(write.key);
  ObjectTable::Place place = objects_.find(write.key);
  const Bytes valueless = version ? encode_object(*version) : Bytes();
  const Result<BytesView> stored = version ? BytesView(valueless) : objects_.view(place);
  if (stored && has_rival(write.premise, *stored)) return Rivalry::found;
  const bool is_complete = stored && identity_.copy_counts(write.key.bucket, write.key.slot());
  return is_complete ? Rivalry::none : Rivalry::unknown;
}

std::optional<BatchedAck> Replica::store(const Origin& from, const Write& write, Outbox& out) {
  ++put_count_;
  if (refuse_not_owned(from, write.key, out)) return std::nullopt;
  if (refuse_reaped(from, write.key, write.object, write.layout, out)) return std::nullopt;
  const Rivalry rivalry = write.premise.empty() ? Rivalry::none : find_rival(write);
  const auto context = objects_.merge(write.key, kind_of(write.key), write.object);
  if (context) return BatchedAck{from.request, context->highest_counter_of(write.actor), rivalry};
  out.answer(from, ReplicaError{context.error()});
  return std::nullopt;
}

void Replica::handle_message(Now now, const Origin& from, const ReplicaPut& put, Outbox& out) {
  const KeyRef key = key_of(put.envelope);
  const auto ack = store(from, {key, put.envelope.layout, put.object, put.actor, put.premise}, out);
  if (!ack) return;
  const bool is_hint = RequestIds::waiter_of(from.request) == Waiter::hinted_handoff;
  if (is_hint && view_.is_distant(from.node)) links_.note_backlog(now.steady);
  identity_.peers().note(from.node, put.progress);
  out.answer(from, ReplicaPutReply{ack->highest_counter, identity_.promise_step(), ack->rivalry});
}

void Replica::handle_message(Now, const Origin& from, ReplicaMultiPut&& batch, Outbox& out) {
  sometimes(Sometimes::writes_came_in_batch);
  std::vector<KeyRef> keys;
  keys.reserve(batch.puts.size());
  for (const BatchedPut& put : batch.puts) {
    const Slot slot = keys.emplace_back(put.bucket, put.key).slot();
    view_.expect(slot);
    objects_.expect_change(slot);
  }
  objects_.expect(keys);
  ReplicaMultiPutReply reply;
  reply.acks.reserve(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    BatchedPut& put = batch.puts[i];
    if (objects_.merge_needs_disk(keys[i], put.object)) {
      sometimes(Sometimes::batched_write_waited);
      deferred_.push_back(alone(batch, std::move(put)));
      continue;
    }
    const Write write{keys[i], batch.layout, put.object, put.actor, put.premise};
    if (const auto ack = store({from.node, put.id}, write, out)) reply.acks.push_back(*ack);
  }
  if (reply.acks.empty()) return;
  identity_.peers().note(from.node, batch.progress);
  reply.progress = identity_.promise_step();
  out.answer(from, std::move(reply));
}

void Replica::handle_message(Now now, const Origin& from, RelayedPut put, Outbox& out) {
  const std::vector<NodeId> others = std::exchange(put.others, {});
  handle_message(now, Origin{put.coordinator, from.request}, static_cast<const ReplicaPut&>(put),
                 out);
  if (!others.empty()) out.send(others, from.request, std::move(put));
}

void Replica::handle_message(Now now, const Origin& from, const HintPut& put, Outbox& out) {
  ++hint_count_;
  const KeyRef key = key_of(put.envelope);
  if (refuse_reaped(from, key, put.object, put.envelope.layout, out)) return;
  auto object = decode_object(put.object);
  if (!object) return out.answer(from, ReplicaError{object.error()});
  if (const ObjectKind kind = kind_of(key); object->kind() != kind) {
    // keep() converts to the kind of its argument, which must not undo a conversion.
    const auto kept = hints_.find({put.owner}, key, kind);
    if (!kept) return out.answer(from, ReplicaError{kept.error()});
    join_as(kind, *object, *kept);
  }
  const HintNeed need = put.is_needed ? HintNeed::for_quorum : HintNeed::optional;
  if (const Status kept = hints_.keep(now, put.owner, key, *object, need); !kept) {
    return out.answer(from, ReplicaError{kept.error()});
  }
  identity_.peers().note(from.node, put.progress);
  out.answer(from, ReplicaPutReply{0, identity_.promise_step()});
}

void Replica::handle_message(Now, const Origin& from, const HintGet& get, Outbox& out) {
  const KeyRef key = key_of(get.envelope);
  const auto kept = hints_.find(get.owners, key, kind_of(key));
  if (!kept) return out.answer(from, ReplicaError{kept.error()});
  ReplicaGetReply reply;
  if (!kept->is_absent()) {
    reply.object = encode_object(*kept);
    reply.digest = digest_of_object(reply.object);
  }
  out.answer(from, std::move(reply));
}

}  // namespace dynakv
