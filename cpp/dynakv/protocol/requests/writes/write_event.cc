#include "dynakv/protocol/requests/writes/write_event.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/canary.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/write_request.h"

namespace dynakv {
namespace {

/// The event of an earlier try with the same ID; nullptr when there is none.
const Sibling* earlier_try(const WriteRequest& request, const Object& object) {
  if (request.write_id == 0) return nullptr;
  const auto& siblings = object.siblings();
  const auto at = std::find_if(siblings.begin(), siblings.end(), [&](const Sibling& sibling) {
    return sibling.payload.write_id == request.write_id;
  });
  return at == siblings.end() ? nullptr : &*at;
}

/// Whether a reader sees the value of an earlier attempt of the same write.
bool shows_own_value(const WriteRequest& request, const Object& object, WallTime wall) {
  return request.write_id != 0 && std::ranges::any_of(object.siblings(), [&](const Sibling& each) {
           const std::uint64_t id = each.payload.write_id;
           const bool is_own = request.is_numbered ? write_of(id) == write_of(request.write_id)
                                                   : id == request.write_id;
           return is_own && is_visible(each, wall);
         });
}

/// False if the replicas behind `found` have not received the value yet.
bool was_removed(const Dot& dot, const Object& found, WallTime wall, const Context& forgotten) {
  const auto at = std::ranges::find(found.siblings(), dot, &Sibling::dot);
  if (at != found.siblings().end()) return !is_visible(*at, wall);
  // A register's context does not record what its deletion replaced.
  if (!is_causal(found.kind())) return !found.is_absent();
  return found.context().covers(dot) || forgotten.covers(dot);
}

HybridTime stamp_for(Now now, const Object& object) {
  switch (traits_of(object.kind()).join_rule) {
    case JoinRule::causal:
    case JoinRule::highest_stamp:
      break;  // The timestamp is only informational.
    case JoinRule::latest_timestamp:
      // Registers are ordered by the coordinator's own clock, not by the cluster's time.
      const HybridTime own = HybridTime::from_wall(now.own_wall(), now.microseconds);
      if (object.siblings().empty()) return own;
      return std::max(own,
                      stamp_after(now.own_wall(), object.siblings().front().payload.written_at));
  }
  return HybridTime::from_wall(now.wall, now.microseconds);
}

std::size_t stamp_bytes(BytesView label) { return decode_label(label).stamps.size(); }

/// Zero: never.
std::int64_t expiry_of(const WriteRequest& request, WallTime wall) {
  if (request.expires_at_ms > 0) return request.expires_at_ms;
  if (request.ttl <= Duration{}) return 0;
  return wall.deadline_after(std::max<std::int64_t>(request.ttl.milliseconds(), 1));
}

}  // namespace

bool replaces_all(const WriteRequest& request, const Context& seen, const SimpleObject& object) {
  if (request.kind != WriteKind::put || request.is_retry()) return false;
  if (has_markers(object.context) || has_markers(seen)) return false;
  const std::optional<SiblingView>& old = object.sibling;
  return !old ||
         (seen.covers(old->dot) && (request.write_id == 0 || old->write_id != request.write_id));
}

bool removes_all(const WriteRequest& request, const Context& seen, const SimpleObject& object) {
  return request.kind == WriteKind::remove && (!object.sibling || seen.covers(object.sibling->dot));
}

void replace_all(Now now, const WriteRequest& request, const Dot& dot, SimpleObject& object) {
  DYNAKV_CHECK(object.context.highest_counter_of(dot.actor) < dot.counter);
  object.context.advance(dot);
  object.sibling = {.dot = dot,
                    .written_at = HybridTime::from_wall(now.wall, now.microseconds),
                    .expires_at_ms = expiry_of(request, now.wall),
                    .write_id = request.write_id,
                    .content_type = request.content_type,
                    .value = request.value};
}

Result<Context> check_precondition(const WriteRequest& request, const Object& found, WallTime wall,
                                   const Context& forgotten) {
  const auto& siblings = found.siblings();
  // What was found beside it is not superseded.
  if (shows_own_value(request, found, wall)) return request.context;
  const bool is_asked = !canary(Canary::condition_not_asked);
  const auto any_visible = [&](const auto& is_counted) {
    return is_asked && std::any_of(siblings.begin(), siblings.end(), [&](const Sibling& each) {
             return is_visible(each, wall) && is_counted(each);
           });
  };
  if (request.precondition == Precondition::if_absent &&
      any_visible([](const Sibling&) { return true; })) {
    return fail(ErrorCode::condition_failed, "the key already has a value, and if_absent was set");
  }
  if (request.precondition == Precondition::if_context &&
      any_visible([&](const Sibling& each) { return !request.context.covers(each.dot); })) {
    return fail(ErrorCode::condition_failed,
                "the key has a value that the context does not cover; read it and try again");
  }
  if (request.precondition == Precondition::if_context && is_asked &&
      !canary(DomainCanary::condition_misses_delete)) {
    const Observation observed = decode_observation(request.observation).value();
    const auto is_gone = [&](const Dot& dot) { return was_removed(dot, found, wall, forgotten); };
    if (std::ranges::any_of(observed.live, is_gone)) return fail(removed_since_read());
  }
  Context seen = request.context;
  seen.join(found.context());
  return seen;
}

Status EventMaker::check_siblings(const WriteEvent& event, const Object& object) const {
  if (!traits_of(object.kind()).limits_siblings) return {};
  std::size_t surviving = 0;
  std::size_t surviving_bytes = 0;
  for (const Sibling& sibling : object.siblings()) {
    if (event.seen.covers(sibling.dot)) continue;
    ++surviving;
    surviving_bytes += sibling.payload.value.size() + stamp_bytes(sibling.payload.content_type);
  }
  const std::size_t replaced = object.siblings().size() - surviving;
  sometimes(Sometimes::blind_put_made_sibling, event.seen.empty() && surviving > 0);
  sometimes(Sometimes::third_sibling, surviving >= 2);
  sometimes(Sometimes::siblings_merged, replaced >= 2);
  sometimes(Sometimes::partial_supersede, replaced > 0 && surviving > 0);
  if (surviving >= options_.sibling_count_max) {
    sometimes(Sometimes::too_many_siblings);
    return fail(ErrorCode::too_many_siblings,
                "the key has " + std::to_string(surviving) +
                    " siblings that this write has not seen; read the key, reconcile, and put "
                    "with the context");
  }
  if (surviving_bytes > 0 &&
      surviving_bytes + event.request.value.size() + stamp_bytes(event.request.content_type) >
          options_.object_bytes_max) {
    return fail(ErrorCode::too_many_siblings,
                "this write and the siblings that it has not seen together exceed the object size "
                "limit; read the key, reconcile, and put with the context");
  }
  return {};
}

Result<AddedEvent> EventMaker::add(Now now, const WriteEvent& event, Object& object) const {
  WriteRequest& request = event.request;
  if (request.kind == WriteKind::merge) {
    const auto given = decode_object(request.value);
    if (!given || given->kind() != object.kind()) {
      return fail(ErrorCode::invalid_argument,
                  "the object is invalid for the bucket's conflict policy; give the bucket its "
                  "original properties");
    }
    object.join(*given);
    return AddedEvent{{}, event.seen};
  }
  if (is_causal(object.kind()) && request.kind == WriteKind::remove) {
    object.remove(event.seen);
    return AddedEvent{{}, event.seen};
  }
  const Sibling* earlier = earlier_try(request, object);
  sometimes(Sometimes::write_deduplicated, earlier != nullptr);
  // A write that has moved twice may name an attempt that is unknown here. That attempt supersedes
  // the one found, so only a new event can supersede it without losing the value.
  const bool names_other_try = earlier != nullptr && traits_of(object.kind()).writes_by_context &&
                               !object.context().descends(request.context);
  if (earlier != nullptr && !names_other_try && !canary(Canary::retry_is_new_event)) {
    return AddedEvent{earlier->dot, request.context};
  }

  if (const Status fits = check_siblings(event, object); !fits) return fail(fits.error());
  const HybridTime written_at = stamp_for(now, object);
  const Dot dot = event.next_dot();
  if (request.kind == WriteKind::remove) {
    object.put_deletion(dot, written_at, request.write_id);
    return AddedEvent{dot, event.seen};
  }
  const Context& seen = names_other_try ? request.context : event.seen;
  object.put(seen, dot,
             {std::move(request.value), request.content_type, written_at,
              expiry_of(request, now.wall), request.write_id});
  return AddedEvent{dot, seen};
}

}  // namespace dynakv
