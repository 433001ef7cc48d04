#include "dynakv/protocol/requests/local_write.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/write_reply.h"
#include "dynakv/protocol/requests/typed_write.h"
#include "dynakv/protocol/storage/space_rule.h"

namespace dynakv {
namespace {

constexpr std::uint8_t kHiddenPeriodsSince = 13;

/// A register's timestamp; the lowest one if it was never written.
HybridTime newest_stamp(const Object& object) {
  return object.siblings().empty() ? HybridTime{} : object.siblings().front().payload.written_at;
}

}  // namespace

Result<Bytes> LocalWrite::apply(Now now, const Input& input) {
  written_kind_ = input.route.bucket.kind;
  if (!is_owner_) return apply_as_fallback(now, input);
  return is_typed_write(input.request, written_kind_) ? operate_as_owner(now, input)
                                                      : apply_as_owner(now, input);
}

Status LocalWrite::check_space(const Input& input, bool is_adding) const {
  if (!is_adding || !input.are_owners_full) {
    return dynakv::check_space(needs_->objects.store(), is_adding,
                               is_adding ? input.request.value.size() : 0);
  }
  return fail(ErrorCode::disk_full,
              "too many owners of the key have nearly full disks; nothing was stored; delete data "
              "or free space on them");
}

[[gnu::noinline]] Result<Bytes> LocalWrite::operate_as_owner(Now now, const Input& input) {
  const KeyRef key = input.key();
  const Slot slot = key.slot();
  ObjectTable::Place place = needs_->objects.find(key);
  const Result<BytesView> stored = needs_->objects.view(place);
  const Bytes base = take_base();
  const bool has_news = !base.empty() && (!stored || *stored != base);
  auto loaded = needs_->objects.decode(key, written_kind_, stored);
  if (!loaded) return fail(loaded.error());
  if (has_news) join_as(written_kind_, *loaded, decode_object(base).value());
  Object object = as_kind(written_kind_, std::move(*loaded));
  needs_->actors.check_against(slot, object.context());
  const auto next_dot = [&] { return needs_->actors.next_dot(slot); };
  const Result<bool> applied = operate(now, input, next_dot, object);
  if (!applied) return fail(applied.error());
  if (!*applied) return Bytes();
  Bytes encoded = encode_object(object);
  if (const Status space = dynakv::check_space(needs_->objects.store(), false, encoded.size());
      !space) {
    return fail(space.error());
  }
  if (!object.is_absent()) needs_->objects.save(place, *outline_, encoded);
  actor_ = needs_->actors.actor_of(slot);
  return encoded;
}

Result<bool> LocalWrite::operate(Now now, const Input& input, const DotSource& next_dot,
                                 Object& object) {
  Dot last;
  const WriteEvent event{input.request, input.seen, [&] { return last = next_dot(); }};
  const std::unique_ptr<EncodedBase> base = std::move(encoded_base_);
  std::optional<std::int64_t> erasable_until_ms;
  // An older node would show hidden entries that have a new deadline beside them.
  if (needs_->view.member_before(kHiddenPeriodsSince).is_nil()) {
    erasable_until_ms = base ? base->erasable_until_ms : 0;
  }
  auto results = apply_typed_write(now, event, erasable_until_ms, needs_->operations, object);
  if (!results) {
    if (results.error().code == ErrorCode::condition_failed && !object.is_absent()) {
      object.expire(now.wall);
      set_encoded_base(encode_object(object), 0);
    }
    return fail(results.error());
  }
  if (const Status space = check_space(input, results->adds_data); !space) {
    return fail(space.error());
  }
  WriteReply& reply = input.reply;
  reply.result = std::move(results->reply);
  if (!results->has_effects) return false;
  reply.results.assign(results->step_results.begin(), results->step_results.end());
  reply.context = object.context();
  if (object.context().covers(last) && input.request.kind != WriteKind::remove) reply.dot = last;
  outline_ = std::make_unique<ObjectOutline>(object);
  // The client has not seen what its delete spared.
  if (input.request.kind == WriteKind::remove && outline_->has_data) reply.context = input.seen;
  return true;
}

Result<Bytes> LocalWrite::apply_as_owner(Now now, const Input& input) {
  const Slot slot = input.route.slot();
  const bool is_put = input.request.kind != WriteKind::remove;
  if (const Status space = check_space(input, is_put); !space) return fail(space.error());
  const KeyRef key = input.key();
  ObjectTable::Place place = needs_->objects.find(key);
  const bool is_usual = written_kind_ == SimpleObject::kKind && !base_;
  // Stands for the stored object if this write deletes its value.
  Bytes valueless;
  if (place.recent == nullptr && is_usual && needs_->objects.has_version_of(key)) {
    auto version = needs_->objects.version_of(key);
    if (version && replaces_all(input.request, input.seen, *version)) {
      sometimes(Sometimes::put_needed_no_read);
      return replace_as_owner(now, input, place, *version);
    }
    if (version && removes_all(input.request, input.seen, *version)) {
      sometimes(Sometimes::delete_needed_no_read);
      valueless = encode_object(*version);
    }
  }
  const Result<BytesView> stored =
      valueless.empty() ? needs_->objects.view(place) : Result<BytesView>(valueless);
  SimpleObject simple;
  if (stored && is_usual && decode_simple_object(*stored, simple) &&
      replaces_all(input.request, input.seen, simple)) {
    return replace_as_owner(now, input, place, simple);
  }
  auto loaded = needs_->objects.decode(key, written_kind_, stored);
  if (!loaded) return fail(loaded.error());
  Object object = as_kind(written_kind_, std::move(*loaded));
  sometimes(Sometimes::delete_of_unwritten_key, !is_put && object.is_absent());
  // A context that is ahead of this node's own actor proves that the node lost data (B3).
  needs_->actors.check_against(slot, input.seen);
  needs_->actors.check_against(slot, object.context());
  // Other owners may hold an earlier attempt, or a newer timestamp of a register.
  if (base_) object.join(*std::exchange(base_, nullptr));

  const ObjectOutline before(object);
  if (!traits_of(written_kind_).has_entries) object.expire(now.wall);
  const auto next_dot = [&] { return next_dot_of(slot, object.context()); };
  const WriteEvent event{input.request, input.seen, next_dot};
  const auto added = EventMaker(needs_->options).add(now, event, object);
  if (!added) return fail(added.error());
  // A merged object may also be ahead of this node's actor.
  if (!added->dot) needs_->actors.check_against(slot, object.context());
  DYNAKV_CHECK(valueless.empty() || object.siblings().empty());
  Bytes encoded = encode_object(object);
  // A delete of an absent key by a writer that had seen nothing leaves no state.
  if (!object.is_absent()) needs_->objects.save(place, object, encoded);
  actor_ = needs_->actors.actor_of(slot);
  note_event(input, *added, before, object);
  sometimes(Sometimes::context_with_gap, !input.reply.context.isolated().empty());
  return encoded;
}

Bytes LocalWrite::replace_as_owner(Now now, const Input& input, ObjectTable::Place& place,
                                   SimpleObject& object) {
  const Slot slot = input.route.slot();
  Context& known = object.context;
  known.join(input.seen);
  needs_->actors.check_against(slot, known);
  const Dot dot = next_dot_of(slot, known);
  replace_all(now, input.request, dot, object);
  Bytes encoded = encode_object(object);
  needs_->objects.save(place, object.outline(), encoded);
  actor_ = needs_->actors.actor_of(slot);
  // The writer has seen all of it: see reply_context().
  input.reply.context = std::move(known);
  sometimes(Sometimes::context_with_gap, !input.reply.context.isolated().empty());
  input.reply.dot = dot_ = dot;
  return encoded;
}

void LocalWrite::note_event(const Input& input, const AddedEvent& added,
                            const ObjectOutline& before, const Object& after) {
  WriteReply& reply = input.reply;
  stamp_ = newest_stamp(after);
  reply.context = reply_context(added.seen, added.dot, before, after);
  const std::size_t own_count = input.request.kind == WriteKind::remove ? 0 : 1;
  reply.has_siblings =
      after.siblings().size() > own_count && traits_of(after.kind()).limits_siblings;
  if (reply.has_siblings) {
    reply.sibling_count = static_cast<std::uint32_t>(after.siblings().size());
    reply.sibling_count_max = static_cast<std::uint32_t>(
        std::min<std::size_t>(needs_->options.sibling_count_max, UINT32_MAX));
  }
  if (added.dot) {
    reply.dot = dot_ = *added.dot;
  } else {
    outline_ = std::make_unique<ObjectOutline>(after);
  }
}

Dot LocalWrite::next_dot_of(Slot slot, const Context& stored) const {
  Dot dot = needs_->actors.next_dot(slot);
  if (canary(Canary::counter_of_key)) dot.counter = stored.highest_counter_of(dot.actor) + 1;
  if (canary(Canary::actor_named_by_node)) {
    dot.actor = static_cast<ActorId>(needs_->identity.id().low + to_number(slot));
  }
  return dot;
}

Result<Bytes> LocalWrite::apply_as_fallback(Now now, const Input& input) {
  const KeyRef key = input.key();
  sometimes(Sometimes::fallback_coordinated);
  hinted_for_ = input.route.owners.front();
  auto draft = needs_->hints.open(now, hinted_for_, key, written_kind_);
  if (!draft) return fail(draft.error());
  // Include the hints that this node holds for the key's other owners.
  const auto known = needs_->hints.find(input.route.owners, key, written_kind_);
  if (!known) return fail(known.error());
  join_as(written_kind_, draft->object, *known);
  draft->object = as_kind(written_kind_, std::move(draft->object));
  const auto next_dot = [&] { return needs_->hints.next_dot(*draft, input.seen); };
  if (is_typed_write(input.request, written_kind_)) {
    const Result<bool> applied = operate(now, input, next_dot, draft->object);
    if (!applied) return fail(applied.error());
    if (!*applied) return Bytes();
  } else {
    const bool is_put = input.request.kind != WriteKind::remove;
    if (const Status space = check_space(input, is_put); !space) return fail(space.error());
    const ObjectOutline before(draft->object);
    draft->object.expire(now.wall);
    const WriteEvent event{input.request, input.seen, next_dot};
    const auto added = EventMaker(needs_->options).add(now, event, draft->object);
    if (!added) return fail(added.error());
    note_event(input, *added, before, draft->object);
  }
  Bytes encoded = encode_object(draft->object);
  written_ = std::make_unique<Object>(draft->object);
  needs_->hints.save(std::move(*draft));
  return encoded;
}

Result<Bytes> LocalWrite::current_object(const KeyRef& key, const Route& route) const {
  if (is_owner_) {
    auto own = needs_->objects.load_encoded(key);
    if (own && own->empty()) own = encode_object(Object(written_kind_));
    if (own && !is_contained_in(*own)) {
      return fail(ErrorCode::corruption, "this node's replica was corrupt, and the write is lost");
    }
    return own;
  }
  const auto object = known_as_fallback(key, route);
  if (!object) return fail(object.error());
  return encode_object(*object);
}

bool LocalWrite::is_contained_in(BytesView encoded) const {
  const auto outline = decode_outline(encoded);
  if (!outline) return false;
  // It was converted for a later write.
  if (outline->kind != written_kind_) return true;
  switch (traits_of(outline->kind).join_rule) {
    case JoinRule::causal:
      return outline_ ? outline->includes(*outline_) : outline->context.covers(dot_);
    case JoinRule::latest_timestamp:
      // A newer write may have replaced this one without recording its dot.
      return newest_stamp(decode_object(encoded).value()) >= stamp_;
    case JoinRule::highest_stamp:
      break;
  }
  return false;
}

Result<Object> LocalWrite::known_as_fallback(const KeyRef& key, const Route& route) const {
  auto object = needs_->hints.find(route.owners, key, route.bucket.kind);
  if (object) join_as(route.bucket.kind, *object, *written_);
  return object;
}

bool LocalWrite::keep_hint(Now now, const NodeId& owner, const KeyRef& key,
                           const Route& route) const {
  if (is_owner_) return needs_->hints.keep_marker(now, owner, key, route.bucket.kind);
  const auto object = known_as_fallback(key, route);
  return object && needs_->hints.keep(now, owner, key, *object).has_value();
}

Status LocalWrite::become_owner(const KeyRef& key, ObjectKind kind, BytesView object) {
  if (const auto merged = needs_->objects.merge(key, kind, object); !merged)
    return fail(merged.error());
  is_owner_ = true;
  hinted_for_ = {};
  return {};
}

}  // namespace dynakv
