#include "dynakv/protocol/requests/writes/local_write.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/reply_context.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/requests/writes/typed_write.h"
#include "dynakv/protocol/storage/space_rule.h"

namespace dynakv {
namespace {

/// A register's timestamp; the lowest one if it was never written.
HybridTime newest_stamp(const Object& object) {
  return object.siblings().empty() ? HybridTime{} : object.siblings().front().payload.written_at;
}

}  // namespace

Result<Bytes> LocalWrite::apply(Now now, const Input& input) {
  written_kind_ = input.route.bucket.kind;
  Result<Bytes> encoded = !is_owner_ ? apply_as_fallback(now, input)
                          : is_typed_write(input.request, written_kind_)
                              ? operate_as_owner(now, input)
                              : apply_as_owner(now, input);
  if (encoded) needs_->attempts.note(input.request, stored());
  return encoded;
}

Status LocalWrite::check_space(const Input& input, bool is_adding) const {
  if (is_adding && !is_owner_) {
    if (Status space = needs_->hints.check_headroom(); !space) return space;
  }
  if (!is_adding || !input.are_owners_full) {
    return dynakv::check_space(needs_->objects.store(), is_adding,
                               is_adding ? input.request.payload_bytes() : 0);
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

Result<bool> LocalWrite::try_adopt(const Input& input, const Object& object) {
  const WriteRequest& request = input.request;
  const KeyRef key = input.key();
  const auto adopted = needs_->attempts.to_adopt(request, object, is_owner_ ? &key : nullptr);
  if (!adopted) return fail(adopted.error());
  if (!adopted->is_known()) return false;
  sometimes(Sometimes::retry_adopted);
  sometimes(Sometimes::retry_adopted_replaced_value,
            !object.find_attempt(request.write_id - 1).is_known());
  Context seen = canary(Canary::retry_claims_what_it_read) ? object.context() : request.context;
  for (const Sibling& each : object.siblings()) {
    if (write_of(each.payload.write_id) == write_of(request.write_id)) seen.add_isolated(each.dot);
  }
  outline_ = std::make_unique<ObjectOutline>(object);
  input.reply.context = reply_context(seen, adopted->dot, *outline_, object, request.write_id);
  input.reply.dot = dot_ = adopted->dot;
  stamp_ = adopted->written_at;
  added_count_ = adopted->added_count;
  return true;
}

void LocalWrite::keep_unmet(Now now, Object& object) {
  if (object.is_absent()) return;
  object.expire(now.wall);
  set_encoded_base(encode_object(object), 0);
}

Result<bool> LocalWrite::operate(Now now, const Input& input, const DotSource& next_dot,
                                 Object& object) {
  WriteRequest& request = input.request;
  WriteReply& reply = input.reply;
  const std::unique_ptr<EncodedBase> base = std::move(encoded_base_);
  needs_->attempts.drop_reaped_markers(request, input.key(), object);
  const Result<bool> is_adopted = try_adopt(input, object);
  if (!is_adopted) return fail(is_adopted.error());
  if (*is_adopted) {
    reply.results = results_of_adopted(request, added_count_);
    return true;
  }
  Dot last;
  const WriteEvent event{request, request.context, [&] { return last = next_dot(); }};
  const std::int64_t erasable_until_ms = base ? base->erasable_until_ms : 0;
  auto results = apply_typed_write(now, event, erasable_until_ms, needs_->operations, object);
  if (!results) {
    if (results.error().code == ErrorCode::condition_failed) keep_unmet(now, object);
    return fail(results.error());
  }
  if (const Status space = check_space(input, results->adds_data); !space) {
    return fail(space.error());
  }
  reply.result = std::move(results->reply);
  if (!results->has_effects) return false;
  const StoredAttempt own = needs_->attempts.replace(request, object);
  dot_ = own.dot;
  added_count_ = own.added_count;
  reply.results.assign(results->step_results.begin(), results->step_results.end());
  reply.context = object.context();
  if (object.context().covers(last) && request.kind != WriteKind::remove) reply.dot = last;
  outline_ = std::make_unique<ObjectOutline>(object);
  if (request.kind != WriteKind::remove || !outline_->has_data) return true;
  // The client has not seen what its delete spared.
  reply.context = request.context;
  const auto is_shown = [&](const Sibling& each) { return is_visible(each, now.wall); };
  reply.has_siblings = request.precondition == Precondition::none &&
                       std::ranges::any_of(object.siblings(), is_shown);
  reply.sibling_count = reply.has_siblings ? 1 : 0;
  return true;
}

Result<Bytes> LocalWrite::apply_as_owner(Now now, const Input& input) {
  const Slot slot = input.route.slot();
  const Context& seen = input.request.context;
  const bool is_put = input.request.kind != WriteKind::remove;
  // A condition that fails says more than a full disk.
  if (const Status space = check_space(input, is_put); !space && !base_) return fail(space.error());
  const KeyRef key = input.key();
  ObjectTable::Place place = needs_->objects.find(key);
  const bool is_usual = written_kind_ == SimpleObject::kKind && !base_;
  // Stands for the stored object if this write deletes its value.
  Bytes valueless;
  if (place.recent == nullptr && is_usual && needs_->objects.has_version_of(key)) {
    auto version = needs_->objects.version_of(key);
    if (version && replaces_all(input.request, seen, *version)) {
      sometimes(Sometimes::put_needed_no_read);
      return replace_as_owner(now, input, place, *version);
    }
    if (version && removes_all(input.request, seen, *version)) {
      sometimes(Sometimes::delete_needed_no_read);
      valueless = encode_object(*version);
    }
  }
  const Result<BytesView> stored =
      valueless.empty() ? needs_->objects.view(place) : Result<BytesView>(valueless);
  SimpleObject simple;
  if (stored && is_usual && decode_simple_object(*stored, simple) &&
      replaces_all(input.request, seen, simple)) {
    return replace_as_owner(now, input, place, simple);
  }
  auto loaded = needs_->objects.decode(key, written_kind_, stored);
  if (!loaded) return fail(loaded.error());
  Object object = as_kind(written_kind_, std::move(*loaded));
  sometimes(Sometimes::delete_of_unwritten_key, !is_put && object.is_absent());
  // A context that is ahead of this node's own actor proves that the node lost data (B3).
  needs_->actors.check_against(slot, seen);
  needs_->actors.check_against(slot, object.context());
  if (base_) needs_->actors.check_against(slot, base_->found.context());
  const auto next_dot = [&] { return next_dot_of(slot, object.context()); };
  std::optional<Premise> premise;
  if (const Status added = add_event(now, input, next_dot, object, premise); !added) {
    return fail(added.error());
  }
  // A merged object may also be ahead of this node's actor.
  if (dot_.counter == 0) needs_->actors.check_against(slot, object.context());
  DYNAKV_CHECK(valueless.empty() || object.siblings().empty());
  Bytes encoded = encode_object(object);
  if (premise) {
    premise->own = dot_;
    vote_ = std::make_unique<ConditionVote>(*premise, encoded);
  }
  // A delete of an absent key by a writer that had seen nothing leaves no state.
  if (!object.is_absent()) needs_->objects.save(place, object, encoded);
  actor_ = needs_->actors.actor_of(slot);
  sometimes(Sometimes::context_with_gap, !input.reply.context.isolated().empty());
  return encoded;
}

Result<Context> LocalWrite::check_condition(Now now, const Input& input, const Base* base,
                                            Object& object) {
  const WriteRequest& request = input.request;
  if (base == nullptr) return request.context;
  // An overwrite replaces only what it has read. A condition must also hold for what was written
  // here during the read (I44).
  const bool is_about_read =
      request.precondition == Precondition::overwrite || canary(Canary::condition_checked_once);
  auto seen =
      check_precondition(request, is_about_read ? base->found : object, now.wall, base->forgotten);
  sometimes(Sometimes::condition_failed, !seen);
  if (!seen) keep_unmet(now, object);
  return seen;
}

Status LocalWrite::add_event(Now now, const Input& input, const DotSource& next_dot, Object& object,
                             std::optional<Premise>& premise) {
  WriteRequest& request = input.request;
  const std::unique_ptr<Base> base = std::move(base_);
  const bool overfills = base && is_full(needs_->objects.store()) &&
                         adds_data(input.key(), written_kind_, object, base->found);
  // Other owners may hold an earlier attempt, or a newer timestamp of a register.
  if (base) object.join(base->found);
  needs_->attempts.drop_reaped_markers(request, input.key(), object);
  const Result<bool> is_adopted = try_adopt(input, object);
  if (!is_adopted) return fail(is_adopted.error());
  if (needs_vote(request, written_kind_)) premise = premise_of(request, object, *is_adopted);
  if (*is_adopted) {
    count_siblings(input, object);
    return overfills ? check_space(input, true) : Status();
  }
  const Result<Context> seen = check_condition(now, input, base.get(), object);
  if (!seen) return fail(seen.error());
  if (Status space = check_space(input, request.kind != WriteKind::remove); !space) return space;
  const ObjectOutline before(object);
  if (!traits_of(written_kind_).has_entries) object.expire(now.wall);
  const auto added = EventMaker(needs_->options).add(now, {request, *seen, next_dot}, object);
  if (!added) return fail(added.error());
  if (added->dot) {
    needs_->attempts.replace(request, object);
    input.reply.dot = dot_ = *added->dot;
  } else {
    outline_ = std::make_unique<ObjectOutline>(object);
  }
  stamp_ = newest_stamp(object);
  input.reply.context = reply_context(added->seen, added->dot, before, object, request.write_id);
  count_siblings(input, object);
  return {};
}

Bytes LocalWrite::replace_as_owner(Now now, const Input& input, ObjectTable::Place& place,
                                   SimpleObject& object) {
  const Slot slot = input.route.slot();
  Context& known = object.context;
  known.join(input.request.context);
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

void LocalWrite::count_siblings(const Input& input, const Object& after) const {
  WriteReply& reply = input.reply;
  const std::size_t own_count = input.request.kind == WriteKind::remove ? 0 : 1;
  reply.has_siblings =
      after.siblings().size() > own_count && traits_of(after.kind()).limits_siblings;
  if (!reply.has_siblings) return;
  reply.sibling_count = static_cast<std::uint32_t>(after.siblings().size());
  reply.sibling_count_max = static_cast<std::uint32_t>(
      std::min<std::size_t>(needs_->options.sibling_count_max, UINT32_MAX));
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
  const auto next_dot = [&] { return needs_->hints.next_dot(*draft, input.request.context); };
  if (is_typed_write(input.request, written_kind_)) {
    const Result<bool> applied = operate(now, input, next_dot, draft->object);
    if (!applied) return fail(applied.error());
    if (!*applied) return Bytes();
  } else {
    std::optional<Premise> premise;
    const Status added = add_event(now, input, next_dot, draft->object, premise);
    if (!added) return fail(added.error());
    DYNAKV_CHECK(!premise);
  }
  Bytes encoded = encode_object(draft->object);
  written_ = std::make_unique<Object>(draft->object);
  needs_->hints.save(now, *draft);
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
