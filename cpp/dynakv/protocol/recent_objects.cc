#include "dynakv/protocol/recent_objects.h"

#include <algorithm>
#include <new>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/base/prefetch.h"
#include "dynakv/domain/object_format.h"
#include "dynakv/protocol/read_phase.h"
#include "dynakv/protocol/sometimes.h"
#include "dynakv/protocol/store_keys.h"

namespace dynakv {
namespace {

/// What an object costs beside its block: what the allocator adds, its part of the index, and up to
/// two places in the list of all.
constexpr std::size_t kOverheadBytes =
    16 + HashIndex<RecentObject*>::kItemBytesMax + 2 * sizeof(void*);
/// Of a block: what is known of the object, a usual key, and the beginning of the context.
constexpr std::size_t kLookedAtBytes = 128;
/// The next version of an object is often a little larger: another writer has its place in the
/// context.
constexpr std::size_t room_for(std::size_t size) { return size + size / 8 + 16; }

}  // namespace

const Hash128& RecentObject::digest() {
  if (digest_ == Hash128{}) digest_ = digest_of_object(encoded());
  return digest_;
}

void RecentObject::note_outline(const ObjectOutline& outline) {
  const bool is_special = outline.has_lifetime || outline.is_absent();
  const bool is_register = outline.kind == ObjectKind::last_write_wins;
  content_ = is_special    ? Content::special
             : is_register ? Content::last_write_wins
                           : Content::siblings;
}

bool RecentObject::is_plain(ObjectKind kind) {
  if (content_ == Content::unknown) {
    content_ = Content::special;
    if (const auto outline = decode_outline(encoded())) note_outline(*outline);
  }
  return content_ ==
         (kind == ObjectKind::last_write_wins ? Content::last_write_wins : Content::siblings);
}

void RecentObject::assign(BytesView encoded, const Hash128& digest) {
  std::copy(encoded.begin(), encoded.end(), bytes() + key_size_);
  size_ = static_cast<std::uint32_t>(encoded.size());
  digest_ = digest;
  content_ = Content::unknown;
}

RecentObjects::~RecentObjects() {
  for (RecentObject* object : objects_) ::operator delete(object);
}

std::size_t RecentObjects::cost_of(std::size_t key_size, std::size_t room) {
  return sizeof(RecentObject) + key_size + room + kOverheadBytes;
}

RecentObject* RecentObjects::find(const KeyRef& key) const {
  const auto* found = index_.find(object_key_hash(key), [&](const RecentObject* object) {
    prefetch(object, kLookedAtBytes);
    return is_object_key_of(key, object->store_key());
  });
  return found != nullptr ? *found : nullptr;
}

std::vector<Bytes> RecentObjects::expect(std::span<const KeyRef> keys) const {
  std::vector<std::uint64_t> hashes(keys.size());
  std::transform(keys.begin(), keys.end(), hashes.begin(), object_key_hash);
  for (const std::uint64_t hash : hashes) index_.expect(hash);
  std::vector<Bytes> missing;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (const auto* likely = index_.find(hashes[i], [](const RecentObject*) { return true; })) {
      prefetch(*likely, kLookedAtBytes);
    } else {
      if (missing.empty()) missing.reserve(keys.size() - i);
      missing.push_back(object_key(keys[i]));
    }
  }
  return missing;
}

RecentObject* RecentObjects::set(RecentObject* known, const KeyRef& key, BytesView encoded,
                                 const Hash128& digest) {
  const std::size_t room = room_for(encoded.size());
  const bool is_known = known != nullptr;
  const bool is_small = encoded.size() <= item_bytes_max_;
  // A block that is much too large is given back.
  const bool fits = is_known && encoded.size() <= known->room_ && known->room_ <= 2 * room;
  if (is_small && fits) {
    known->assign(encoded, digest);
    known->is_used_ = true;
    return known;
  }
  if (is_known) erase(known);
  write_object_key(key, store_key_);
  const std::size_t cost = cost_of(store_key_.size(), room);
  if (!is_small || cost > bytes_max_) return nullptr;
  evict_until(bytes_max_ - cost);
  bytes_ += cost;
  void* block = ::operator new(sizeof(RecentObject) + store_key_.size() + room);
  auto* object = new (block) RecentObject(object_key_hash(key), store_key_, room);
  object->assign(encoded, digest);
  object->is_used_ = is_known;
  object->place_ = static_cast<std::uint32_t>(objects_.size());
  objects_.push_back(object);
  index_.insert(object->hash_, object);
  return object;
}

void RecentObjects::erase(RecentObject* object) {
  index_.erase(object->hash_, object);
  // The last one takes its place.
  objects_[object->place_] = objects_.back();
  objects_[object->place_]->place_ = object->place_;
  objects_.pop_back();
  bytes_ -= cost_of(object->key_size_, object->room_);
  ::operator delete(object);
}

void RecentObjects::evict_until(std::size_t bytes_max) {
  while (bytes_ > bytes_max) {
    // If there is none left, the count of bytes is wrong.
    DYNAKV_CHECK(!objects_.empty());
    if (hand_ >= objects_.size()) hand_ = 0;
    // The hand goes on in any case: the newest object takes the place of one that is erased, and
    // must have a whole round to be used in.
    RecentObject* object = objects_[hand_++];
    // Those that go next have long been out of the processor's caches.
    if (hand_ + 4 < objects_.size()) {
      prefetch(objects_[hand_ + 4], sizeof(RecentObject));
      index_.expect(objects_[hand_ + 1]->hash_);
    }
    if (std::exchange(object->is_used_, false)) continue;
    sometimes(Sometimes::object_evicted);
    erase(object);
  }
}

}  // namespace dynakv
