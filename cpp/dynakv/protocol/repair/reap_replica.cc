#include "dynakv/protocol/repair/reap_replica.h"

#include <algorithm>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/feed_canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/storage/space_rule.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

FreeingRule rule_of(const ReapItem& item, Now now) {
  return {.expired_by = {std::min(item.expired_by_ms, now.wall.milliseconds)},
          .is_confirmed = true};
}

Result<Object> replica_of(ObjectTable& objects, const KeyRef& key) {
  const auto encoded = objects.load_encoded(key);
  if (!encoded) return fail(encoded.error());
  return encoded->empty() ? Object() : decode_object(*encoded);
}

bool is_unreadable(const Result<Bytes>& encoded) {
  if (!encoded) return encoded.error().code == ErrorCode::corruption;
  return !encoded->empty() && !decode_object(*encoded);
}

}  // namespace

bool shows_nothing(Object object, Now now) {
  object.expire(now.wall);
  return object.live_count() == 0;
}

bool ReapReplica::has_only(Now now, const KeyRef& key, const ReapItem& item,
                           const KeySet& in_flight) {
  const bool is_used = in_flight.contains(context_scope(key));
  if (is_used && !canary(Canary::reaped_under_requests)) return false;
  if (item.expired_by_ms != 0) return has_no_extension(key, rule_of(item, now).expired_by);
  const auto own = objects_.load_encoded(key);
  if (!own) return false;
  if (!own->empty()) {
    const auto object = decode_object(*own);
    const bool is_same = digest_of_object(*own) == item.object;
    if (!is_same || !object || (!item.lives_on && !shows_nothing(*object, now))) return false;
  }
  const std::vector<NodeId> owners = owners_of(key);
  const bool is_strong_item = view_.strong_properties_of(key.bucket) != nullptr &&
                              is_item_keyspace(key.bucket) &&
                              !is_collection_head(key.bucket, key.key);
  if (is_strong_item && std::ranges::count(owners, identity_.id()) != 0 &&
      !partitions_.may_reap(key, stamp_in(item.context))) {
    // The tombstone may have outlived its head; a proposal makes a new one.
    if (view_.ring().owns(identity_.id(), key.slot(), 1))
      chores_.found.push_back(strong::locate_record(key.bucket, key.key));
    return false;
  }
  if (canary(Canary::reaped_under_hints)) return true;
  return std::none_of(owners.begin(), owners.end(),
                      [&](const NodeId& owner) { return hints_.has_hint(owner, key); });
}

bool ReapReplica::has_no_extension(const KeyRef& key, WallTime wall) {
  const auto has_expired = [wall](const Result<Object>& copy) {
    return copy && (copy->siblings().empty() || has_expired_whole(*copy, wall));
  };
  return has_expired(replica_of(objects_, key)) &&
         has_expired(hints_.find(owners_of(key), key, ObjectKind::crdt));
}

std::vector<NodeId> ReapReplica::owners_of(const KeyRef& key) const {
  return view_.owners(key.slot(), view_.layout().properties_of(key.bucket).n);
}

KeyHolding ReapReplica::holding_of(Now now, const KeyRef& key, const KeySet& in_flight) {
  KeyHolding holding;
  holding.is_in_flight = in_flight.contains(context_scope(key));
  for (const NodeId& owner : owners_of(key)) {
    if (hints_.has_hint(owner, key)) holding.hinted.push_back(owner);
  }
  const auto own = objects_.load_encoded(key);
  const auto object = own && !own->empty() ? decode_object(*own) : Result<Object>();
  if (!own || !object) {
    holding.copy = CopyState::damaged;
  } else if (!own->empty()) {
    holding.copy = shows_nothing(*object, now) ? CopyState::tombstone : CopyState::value;
    holding.digest = digest_of_object(*own).low;
  }
  return holding;
}

void ReapReplica::drop(Now now, const std::vector<ReapItem>& items) {
  for (const ReapItem& item : items) {
    const KeyRef key(item.bucket, item.key);
    const int copies = view_.layout().copies_of(key.bucket);
    if (!view_.ring().owns(identity_.id(), key.slot(), copies)) continue;
    if (item.expired_by_ms != 0) {
      const auto object = replica_of(objects_, key);
      const FreeingRule rule = rule_of(item, now);
      if (object && has_expired_whole(*object, rule.expired_by)) free_values(key, *object, rule);
      continue;
    }
    const auto own = objects_.load_encoded(key);
    const bool is_unchanged = own && digest_of_object(*own) == item.object;
    if (own && !own->empty() && (is_unchanged || canary(Canary::reaped_though_changed))) {
      reap(key, item, *own);
    } else if (!item.lives_on && is_unreadable(own)) {
      // Nobody else has anything of the key any more, so nothing would ever take its place.
      objects_.erase_damaged(key);
    }
    if (view_.strong_properties_of(key.bucket) == nullptr) fence_.note_forgotten(key, item.context);
  }
}

void ReapReplica::reap(const KeyRef& key, const ReapItem& item, const Bytes& own) {
  auto object = decode_object(own);
  const bool has_entries =
      object && traits_of(object->kind()).has_entries && !object->siblings().empty();
  if (!item.lives_on && has_entries) {
    // An owner that misses this round keeps the entries, and a later write would revive them or
    // inherit their deadline. A tombstone removes them there, and goes in a later round.
    object->remove(Context(object->context()));
    return objects_.save(key, *object, encode_object(*object));
  }
  if (!item.lives_on) {
    objects_.erase(key);
    const bool had_expired_value = object && !object->siblings().empty();
    if (had_expired_value && objects_.journals() != nullptr &&
        !canary(FeedCanary::expiry_has_no_entry)) {
      objects_.journals()->note_changed(key);
    }
    ++counts_.reaped;
    if (counts_.tombstones > 0) --counts_.tombstones;
    return sometimes(Sometimes::tombstone_reaped);
  }
  if (!object) return;
  // The context stays, so that it removes them at an owner that misses this round.
  if (has_entries && drop_hidden_entries(*object) > 0) {
    sometimes(Sometimes::hidden_entries_reaped);
    return objects_.save(key, *object, encode_object(*object));
  }
  if (has_entries) drop_unused_marks(*object);
  object->shorten_context();
  // A watcher would read at once, and repair this owner from one that has yet to shorten it.
  objects_.save_unobserved(key, *object, encode_object(*object));
  ++counts_.shortened;
  sometimes(Sometimes::context_shortened);
}

bool ReapReplica::free_values(const KeyRef& key, Object rest, const FreeingRule& rule) {
  const std::size_t count = free_expired(rest, rule);
  if (count == 0) return false;
  const Bytes encoded = encode_object(rest);
  if (!check_space(store_, false, encoded.size())) return false;
  sometimes(Sometimes::expired_value_dropped);
  objects_.save(key, rest, encoded);
  counts_.expired += count;
  return true;
}

}  // namespace dynakv
