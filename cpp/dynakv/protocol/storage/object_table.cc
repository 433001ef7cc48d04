#include "dynakv/protocol/storage/object_table.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/index/index_canary.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/feed_canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/storage/space_rule.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// Damaged objects that are told apart. Others begin a recovery with each read.
constexpr std::size_t kUnreadableMax = 4096;
/// Of one scan, where a whole slot is looked at.
constexpr ScanLimit kSlotScan{1024, 1u << 20};

/// The join of both is the incoming object, as for most writes: the stored one's values need not be
/// looked at.
bool takes_its_place(const ObjectOutline& incoming, BytesView stored) {
  if (stored.empty()) return true;
  const auto head = decode_object_head(stored);
  return head && head->kind == incoming.kind && incoming.replaces(head->context);
}

/// The same for a set or map, whose unchanged entries both objects hold.
bool extends_entries(const ObjectOutline& incoming, BytesView stored) {
  if (incoming.kind != ObjectKind::crdt || incoming.has_stubs) return false;
  const auto outline = decode_outline(stored);
  return outline && outline->kind == incoming.kind && incoming.context != outline->context &&
         incoming.includes(*outline);
}

}  // namespace

ObjectTable::ObjectTable(const Needs& needs)
    : store_(needs.store),
      actors_(needs.actors),
      incomplete_(needs.incomplete),
      trees_(needs.trees),
      tombstones_(needs.tombstones),
      recent_(needs.options.cache_bytes, needs.options.cache_item_bytes_max,
              [this](RecentObject& object) { versions_.note(object); }),
      versions_(std::min(needs.options.version_bytes, needs.options.cache_bytes / 2),
                needs.options.small_bytes_max),
      census_(needs.store, needs.summaries),
      indexes_(needs.store, needs.parse_json) {}

ObjectTable::Place ObjectTable::find(const KeyRef& key) {
  RecentObject* recent = recent_.find(key);
  if (recent != nullptr) return {key, recent->store_key(), recent};
  write_object_key(key, store_key_);
  return {key, store_key_};
}

Result<BytesView> ObjectTable::view(Place& place) {
  if (place.recent == nullptr) return read(place);
  note_hit(*place.recent);
  return place.recent->encoded();
}

Result<BytesView> ObjectTable::read(Place& place) {
  const KeyRef& key = place.key;
  Bytes& read = place.read;
  auto stored = store_.get(Space::objects, place.store_key);
  if (!stored && canary(Canary::read_error_is_absent)) return BytesView(read);
  if (!stored) {
    if (stored.error().code == ErrorCode::corruption) meet_damage(key, place.store_key);
    actors_.retire(key.slot());
    return fail(stored.error());
  }
  if (*stored) read = std::move(**stored);
  miss_count_ += read.empty() ? 0 : 1;
  last_read_key_ = place.store_key;
  last_digest_ = digest_of_object(read);
  last_shape_ = shape_of(read);
  if (*stored) remember(place, read, last_digest_);
  return BytesView(read);
}

inline void ObjectTable::remember(Place& place, BytesView encoded, const Hash128& digest) {
  const RecentObject* before = place.recent;
  place.recent = recent_.set(place.recent, place.key, encoded, digest);
  if (place.recent == nullptr) return versions_.note(place.key, encoded, digest);
  if (before == nullptr) versions_.forget(place.key);
}

std::optional<SimpleObject> ObjectTable::version_of(const KeyRef& key) const {
  auto version = versions_.find(key);
  if (!version || indexes_.covers(key.bucket)) return std::nullopt;
  return std::move(version->object);
}

bool ObjectTable::replaces_version(const KeyRef& key, const ObjectOutline& incoming) const {
  const auto version = versions_.find(key);
  return version && incoming.replaces(version->object.context) && !indexes_.covers(key.bucket);
}

void ObjectTable::expect(std::span<const KeyRef> keys) { recent_.expect(keys); }

bool ObjectTable::merge_needs_disk(const KeyRef& key, BytesView encoded) {
  const Place place = find(key);
  if (place.recent != nullptr) return false;
  if (has_version_of(key)) {
    const auto incoming = decode_outline(encoded);
    if (incoming && replaces_version(key, *incoming)) return false;
  }
  return store_.is_slow(place.store_key);
}

RecentObject* ObjectTable::recent_version(const KeyRef& key) {
  RecentObject* version = versions_.find_encoded(key);
  sometimes(Sometimes::read_needed_only_version, version != nullptr);
  // Only the object cache has hits. Otherwise digests would hide that every value is a miss.
  if (version != nullptr) version->note_prefetch();
  return version;
}

Whereabouts ObjectTable::look_for(const KeyRef& key, ReadNeed need) {
  if (RecentObject* known = recent(key, need); known != nullptr || recent_.is_off()) return {known};
  // It would only be read twice.
  if (recent_.is_too_large(versions_.find_shape(key).value_or(ObjectShape{}).bytes)) return {};
  Place place = find(key);
  if (store_.is_slow(place.store_key)) return {.is_on_disk = true};
  // Whoever reads the object alone meets the error, if there is one.
  (void)read(place);
  RecentObject* found = place.recent != nullptr ? place.recent : recent(key, need);
  if (found == nullptr) return {};
  found->note_prefetch();
  // It is needed again when the answers come.
  found->note_use();
  return {found};
}

void ObjectTable::note_scanned(const KeyRef& key, BytesView encoded) {
  Place place = find(key);
  if (place.recent != nullptr) return;
  ++miss_count_;
  if (recent_.is_too_large(encoded.size()) && has_version_of(key)) return;
  remember(place, encoded, {});
  if (place.recent == nullptr) return;
  sometimes(Sometimes::scan_cached_object);
  place.recent->note_prefetch();
}

Result<Bytes> ObjectTable::load_encoded(const KeyRef& key) {
  Place place = find(key);
  const auto stored = view(place);
  if (!stored) return fail(stored.error());
  return stored->data() == place.read.data() ? std::move(place.read) : Bytes(*stored);
}

Result<Hash128> ObjectTable::digest(const KeyRef& key) {
  Place place = find(key);
  if (place.recent == nullptr && !versions_.is_empty()) {
    if (RecentObject* version = versions_.find_encoded(key)) {
      version->note_use();
      return version->digest();
    }
  }
  const auto stored = view(place);
  if (!stored) return fail(stored.error());
  return place.recent != nullptr ? place.recent->digest() : digest_of_object(*stored);
}

void ObjectTable::meet_damage(const KeyRef& key, BytesView store_key) {
  if (unreadable_.size() >= kUnreadableMax) return lose(key.slot());
  const auto at = unreadable_.try_emplace(Bytes(store_key), true).first;
  // While the recovery that the first read has begun is under way, another read must not begin it
  // anew: whoever reads again and again would keep the slot incomplete for ever (seed 8960438).
  if (std::exchange(at->second, false)) lose(key.slot());
}

bool ObjectTable::is_given_up(const KeyRef& key) {
  if (unreadable_.empty()) return false;
  const auto found = unreadable_.find(find(key).store_key);
  return found != unreadable_.end() && found->second;
}

void ObjectTable::lose(Slot slot) {
  given_up_.reset(to_number(slot));
  note_damage(slot);
  // A recovery that merged the object already must fetch it again.
  incomplete_.lose(slot);
}

void ObjectTable::note_damage(Slot slot) {
  sometimes(Sometimes::actor_retired_by_read_error);
  actors_.retire(slot);
  trees_.doubt(slot);
  recent_writes_.clear();
  const bool is_noted = incomplete_.contains(slot) && damaged_[to_number(slot)];
  if (is_noted || given_up_[to_number(slot)]) return;
  damaged_.set(to_number(slot));
  // A recovery that is under way may be past the corrupt object.
  incomplete_.lose(slot);
  // What is remembered would hide the damage from whatever comes to mend it.
  for (const RecentObject* recent : recent_.all_of(slot)) {
    store_.put(Space::objects, recent->store_key(), recent->encoded());
  }
  // The trees may not count what cannot be read.
  versions_.forget(slot);
}

void ObjectTable::note_recovered(Slot slot) {
  const auto end = unreadable_.lower_bound(begin_of_slot(to_number(slot) + 1u));
  for (auto at = unreadable_.lower_bound(begin_of_slot(to_number(slot))); at != end; ++at) {
    at->second = true;
  }
  if (!damaged_[to_number(slot)]) return;
  damaged_.reset(to_number(slot));
  if (census_.uncounted()[to_number(slot)]) census_.recount(slot);
  if (can_be_scanned(slot)) return;
  given_up_.set(to_number(slot));
  // So that it differs from an owner that has the object, or gets it later.
  trees_.read_anew(slot);
}

bool ObjectTable::can_be_scanned(Slot slot) {
  Bytes next = begin_of_slot(to_number(slot));
  const Bytes end = begin_of_slot(to_number(slot) + 1u);
  while (true) {
    const auto records = store_.scan(Space::objects, next, end, kSlotScan);
    if (!records) return false;
    if (!records->has_more()) return true;
    next = records->next();
  }
}

Result<Object> ObjectTable::decode(const KeyRef& key, ObjectKind kind,
                                   const Result<BytesView>& stored) {
  if (!stored && stored.error().code != ErrorCode::corruption) return fail(stored.error());
  Result<Object> object(kind);
  if (!stored) {
    object = fail(stored.error());
  } else if (!stored->empty()) {
    object = decode_object(*stored);
  }
  if (!object) {
    sometimes(Sometimes::damaged_copy_replaced);
    lose(key.slot());
    return Object(kind);
  }
  if (canary(Canary::other_kind_is_refused) && object->kind() != kind) {
    return fail(ErrorCode::corruption,
                "this node's replica does not match the bucket's conflict policy");
  }
  return object;
}

Result<ObjectShape> ObjectTable::stored_shape(const Place& place) {
  if (place.recent != nullptr) return shape_of(place.recent->encoded());
  if (place.store_key == last_read_key_) return last_shape_;
  if (const auto shape = versions_.find_shape(place.key)) return *shape;
  const auto stored = store_.get(Space::objects, place.store_key);
  if (!stored) return fail(stored.error());
  return shape_of(stored->value_or(Bytes()));
}

void ObjectTable::index_change(const Place& place, BytesView encoded) {
  if (place.recent != nullptr) return indexes_.change(place.key, place.recent->encoded(), encoded);
  if (!place.read.empty() || (place.store_key == last_read_key_ && last_shape_.bytes == 0)) {
    return indexes_.change(place.key, place.read, encoded);
  }
  // The entries of an unreadable object stay, and cost queries only a get.
  const auto stored = store_.get(Space::objects, place.store_key);
  indexes_.change(place.key, stored && *stored ? **stored : BytesView(), encoded);
}

void ObjectTable::count_change(const Place& place, BytesView encoded) {
  const ObjectShape after = shape_of(encoded);
  if (census_.follows(place.key.slot(), place.store_key)) {
    if (const auto before = stored_shape(place)) {
      census_.note_change(place.key, *before, after);
    } else {
      census_.recount(place.key.slot());
    }
  }
  if (place.recent == nullptr && place.store_key == last_read_key_) last_shape_ = after;
}

Hash128 ObjectTable::note_change(const Place& place, BytesView encoded) {
  const KeyRef& key = place.key;
  const bool is_followed = trees_.follows(key.slot(), place.store_key);
  if (is_followed && place.recent == nullptr) return note_change_of_stored(place, encoded);
  last_read_key_.clear();  // it may be this one
  if (!is_followed) return {};
  const Hash128 after = digest_of_object(encoded);
  trees_.note_change(key, place.recent->digest(), after);
  return after;
}

Hash128 ObjectTable::note_change_of_stored(const Place& place, BytesView encoded) {
  const bool was_last_read = place.store_key == last_read_key_;
  Hash128 before;
  if (was_last_read) {
    before = last_digest_;
  } else if (const auto version = versions_.find(place.key)) {
    before = version->digest;
  } else if (const auto stored = store_.get(Space::objects, place.store_key); !stored) {
    // Nobody can say any more what the trees have counted.
    trees_.read_anew(place.key.slot());
    return {};
  } else if (*stored) {
    before = digest_of_object(**stored);
  }
  const Hash128 after = digest_of_object(encoded);
  trees_.note_change(place.key, before, after);
  if (was_last_read) last_digest_ = after;
  return after;
}

void ObjectTable::forget(const std::set<Bytes, std::less<>>& buckets) {
  if (!canary(Canary::cache_outlives_clear)) recent_.erase_buckets(buckets);
  versions_.forget(buckets);
  last_read_key_.clear();
  for (const Bytes& bucket : buckets) census_.forget(bucket);
  std::erase_if(unreadable_, [&](const auto& each) {
    const auto parts = parse_object_key(each.first);
    return parts && buckets.contains(parts->bucket);
  });
}

void ObjectTable::erase(const KeyRef& key) {
  const Place place = find(key);
  if (indexes_.covers(key.bucket) && !canary(IndexCanary::erasure_skips_entries)) {
    index_change(place, {});
  }
  count_change(place, {});
  note_change(place, {});
  store_.erase(Space::objects, place.store_key);
  tombstones_.candidates().erase(key.slot(), place.store_key);
  if (is_collection_head(key.bucket, key.key)) {
    store_.erase(Space::node_state, Bytes(kAppliedPrefix).append(place.store_key));
  }
  versions_.forget(key);
  if (!unreadable_.empty()) unreadable_.erase(Bytes(place.store_key));
  if (place.recent != nullptr) recent_.erase(place.recent);
}

void ObjectTable::erase(const KeyRef& key, BytesView stored) {
  last_read_key_ = object_key(key);
  last_digest_ = digest_of_object(stored);
  last_shape_ = shape_of(stored);
  erase(key);
}

bool ObjectTable::is_mere_barrier(const Place& place, const ObjectOutline& object) {
  if (object.kind != ObjectKind::strong || !object.dots.empty()) return false;
  const auto before = stored_shape(place);
  return before && before->bytes == 0;
}

void ObjectTable::save(Place& place, const NewObject& object) {
  const KeyRef& key = place.key;
  const BytesView encoded = object.encoded;
  const bool is_reported =
      (save_observer_ || journals_ != nullptr) && !is_mere_barrier(place, object.outline);
  tombstones_.note(key.slot(), place.store_key, object.outline);
  needs_new_format_ = needs_new_format_ || object.outline.needs_new_format();
  if (indexes_.covers(key.bucket) &&
      !(object.demand == Demand::rare && canary(IndexCanary::recovery_skips_entries))) {
    index_change(place, encoded);
  }
  count_change(place, encoded);
  const Hash128 digest = note_change(place, encoded);
  store_.put(Space::objects, place.store_key, encoded);
  if (is_reported) [[unlikely]] {
    if (save_observer_) save_observer_(key);
    const bool is_omitted =
        object.demand == Demand::rare && canary(FeedCanary::repairs_have_no_entries);
    if (journals_ != nullptr && !is_omitted) journals_->note_saved(key, encoded, digest);
  }
  if (!unreadable_.empty()) unreadable_.erase(Bytes(place.store_key));
  if (place.recent == nullptr && object.demand == Demand::rare) return versions_.forget(key);
  remember(place, encoded, digest);
  if (place.recent != nullptr) place.recent->note_outline(object.outline);
}

Status ObjectTable::check_space(const KeyRef& key, ObjectKind kind, BytesView encoded) {
  if (!is_full(store_) && fits_on_disk(store_, encoded.size())) return {};
  const auto incoming = decode_object(encoded);
  // Not through view(): a refused write must not make the slot incomplete.
  const Bytes own = store_.get(Space::objects, object_key(key)).value_or(std::nullopt).value_or("");
  if (!incoming || own == encoded) return {};
  const Object stored = decode_object(own).value_or(Object(kind));
  return dynakv::check_space(store_, adds_data(key, kind, stored, *incoming), encoded.size());
}

Result<Context> ObjectTable::merge(const KeyRef& key, ObjectKind kind, BytesView encoded,
                                   Demand demand) {
  SiblingView last;
  auto incoming = decode_outline(encoded, &last);
  if (!incoming) return fail(incoming.error());
  if (const Status space = check_space(key, kind, encoded); !space) return fail(space.error());
  if (kind == ObjectKind::strong || incoming->kind == ObjectKind::strong) [[unlikely]] {
    if (kind != incoming->kind || !strong_merge_) {
      return fail(ErrorCode::corruption, "an object does not match its bucket's conflict policy");
    }
    if (const Status merged = strong_merge_(key, encoded); !merged) return fail(merged.error());
    return std::move(incoming->context);
  }
  actors_.check_against(key.slot(), incoming->context);

  // A delete of an absent key by a writer that had seen nothing leaves no state.
  if (incoming->is_absent()) return std::move(incoming->context);
  Place place = find(key);
  const bool is_replaced_unread =
      place.recent == nullptr && has_version_of(key) && replaces_version(key, *incoming);
  sometimes(Sometimes::copy_replaced_unread, is_replaced_unread);
  const Result<BytesView> stored = is_replaced_unread ? BytesView() : view(place);
  const NewObject object{*incoming, encoded, demand};
  if (stored && demand == Demand::soon) note_writes(object, last, *stored);
  if (!stored || !(takes_its_place(*incoming, *stored) || extends_entries(*incoming, *stored))) {
    return join(place, kind, stored, object);
  }
  save(place, object);
  return std::move(incoming->context);
}

inline void ObjectTable::note_writes(const NewObject& incoming, const SiblingView& last,
                                     BytesView stored) {
  if (incoming.outline.dots.size() > 1) return recent_writes_.note_news(incoming.encoded, stored);
  if (last.write_id == 0) return;
  StoredAttempt attempt;
  attempt.add(last.dot, last.written_at, last.write_id);
  recent_writes_.note(attempt_of(last.write_id), attempt);
}

Result<Context> ObjectTable::join(Place& place, ObjectKind kind, const Result<BytesView>& stored,
                                  const NewObject& incoming) {
  const KeyRef& key = place.key;
  const auto local = decode(key, kind, stored);
  if (!local) return fail(local.error());
  if (canary(Canary::replica_misses_delete) && local->context() == incoming.outline.context) {
    return local->context();
  }
  Object joined = decode_object(incoming.encoded).value();
  if (!canary(Canary::overwrite_not_join)) join_as(kind, joined, *local);
  // Owners make their stubs at different times, and must not keep restoring each other's entries.
  const auto is_stubbed = [](const Sibling& each) { return is_stub(each.payload.value); };
  if (joined.kind() == ObjectKind::crdt && local->kind() == ObjectKind::crdt &&
      (incoming.outline.has_stubs || std::ranges::any_of(local->siblings(), is_stubbed))) {
    free_expired(joined, stub_rule_);
  }
  if (canary(Canary::replica_counts_too) && joined != *local && !joined.siblings().empty()) {
    const Payload payload = joined.siblings().back().payload;
    const Dot again = actors_.next_dot(key.slot());
    joined.put(joined.context(), again, payload);
  }
  sometimes(Sometimes::replica_joined_siblings, joined.siblings().size() > 1);
  sometimes(Sometimes::replica_put_was_old, joined == *local);
  if (joined != *local) save(place, {joined, encode_object(joined), incoming.demand});
  return joined.context();
}

}  // namespace dynakv
