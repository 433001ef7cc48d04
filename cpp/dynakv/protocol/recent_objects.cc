#include "dynakv/protocol/recent_objects.h"

#include <algorithm>
#include <new>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/base/prefetch.h"
#include "dynakv/domain/object_format.h"
#include "dynakv/protocol/read_phase.h"
#include "dynakv/protocol/sometimes.h"

namespace dynakv {
namespace {

/// What an object costs beside its block: what the allocator adds, up to four buckets, and up to
/// two places in the list of all.
constexpr std::size_t kOverheadBytes = 16 + 6 * sizeof(void*);
constexpr std::size_t kBucketCountMin = 64;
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

bool RecentObject::is_plain(ObjectKind kind) {
  if (content_ == Content::unknown) {
    const auto outline = decode_outline(encoded());
    const bool is_special = !outline || outline->has_lifetime;
    const bool is_register = outline && outline->kind == ObjectKind::last_write_wins;
    content_ = is_special    ? Content::special
               : is_register ? Content::last_write_wins
                             : Content::siblings;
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

RecentObject* RecentObjects::find(BytesView store_key) const {
  if (buckets_.empty()) return nullptr;
  const std::uint64_t hash = hash64(store_key);
  RecentObject* object = buckets_[hash & (buckets_.size() - 1)];
  if (object != nullptr) prefetch(object, kLookedAtBytes);
  while (object != nullptr && (object->hash_ != hash || object->store_key() != store_key)) {
    object = object->next_;
  }
  return object;
}

void RecentObjects::expect(const std::vector<std::uint64_t>& key_hashes) const {
  if (buckets_.empty()) return;
  const std::size_t mask = buckets_.size() - 1;
  for (const std::uint64_t hash : key_hashes) prefetch(&buckets_[hash & mask]);
  for (const std::uint64_t hash : key_hashes) {
    const RecentObject* first = buckets_[hash & mask];
    if (first != nullptr) prefetch(first, kLookedAtBytes);
  }
}

RecentObject* RecentObjects::set(RecentObject* known, BytesView store_key, BytesView encoded,
                                 const Hash128& digest) {
  const std::size_t room = room_for(encoded.size());
  const std::size_t cost = cost_of(store_key.size(), room);
  const bool is_known = known != nullptr;
  const bool is_kept = encoded.size() <= item_bytes_max_ && cost <= bytes_max_;
  // A block that is much too large is given back.
  const bool fits = is_known && encoded.size() <= known->room_ && known->room_ <= 2 * room;
  if (is_kept && fits) {
    known->assign(encoded, digest);
    known->is_used_ = true;
    return known;
  }
  if (is_known) erase(known);
  if (!is_kept) return nullptr;
  evict_until(bytes_max_ - cost);
  bytes_ += cost;
  void* block = ::operator new(sizeof(RecentObject) + store_key.size() + room);
  auto* object = new (block) RecentObject(hash64(store_key), store_key, room);
  object->assign(encoded, digest);
  object->is_used_ = is_known;
  object->place_ = static_cast<std::uint32_t>(objects_.size());
  objects_.push_back(object);
  if (2 * objects_.size() > buckets_.size()) {
    grow_table();
  } else {
    link(object);
  }
  return object;
}

void RecentObjects::link(RecentObject* object) {
  RecentObject*& first = buckets_[object->hash_ & (buckets_.size() - 1)];
  object->next_ = std::exchange(first, object);
}

void RecentObjects::grow_table() {
  buckets_.assign(std::max(kBucketCountMin, 2 * buckets_.size()), nullptr);
  for (RecentObject* object : objects_) link(object);
}

void RecentObjects::erase(RecentObject* object) {
  RecentObject** link = &buckets_[object->hash_ & (buckets_.size() - 1)];
  while (*link != object) link = &(*link)->next_;
  *link = object->next_;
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
      prefetch(&buckets_[objects_[hand_ + 1]->hash_ & (buckets_.size() - 1)]);
    }
    if (std::exchange(object->is_used_, false)) continue;
    sometimes(Sometimes::object_evicted);
    erase(object);
  }
}

}  // namespace dynakv
