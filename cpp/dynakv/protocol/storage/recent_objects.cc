#include "dynakv/protocol/storage/recent_objects.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/base/prefetch.h"
#include "dynakv/domain/object/item_key.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// Some hundred usual objects, which a sweep takes together.
constexpr std::size_t kSegmentBytesMax = 64u << 10;
/// In a small memory too, a sweep takes only a small part of the objects.
constexpr std::size_t kSegmentCountMin = 16;
/// Of one insertion. Otherwise it could pass over a gigabyte in which every object is in use.
constexpr std::size_t kSweepCountMax = 1024;
/// One head may take this part of the memory, and keeps a block of up to this size.
constexpr std::size_t kHeadShare = 3;
constexpr std::size_t kSpareHeadBytes = 256u << 10;
/// Of a block: what is known of the object, a usual key, and the beginning of the context.
constexpr std::size_t kLookedAtBytes = 128;
/// The next version of an object is often a little larger: another writer has its place in the
/// context.
constexpr std::size_t room_for(std::size_t size) { return size + size / 8 + 16; }

constexpr std::size_t block_bytes_for(std::size_t key_and_room) {
  constexpr std::size_t kUnit = alignof(RecentObject);
  return (sizeof(RecentObject) + key_and_room + kUnit - 1) / kUnit * kUnit;
}

}  // namespace

const Hash128& RecentObject::digest() {
  if (digest_ == Hash128{}) digest_ = digest_of_object(encoded());
  return digest_;
}

bool RecentObject::is_plain(ObjectKind kind) {
  if (content_ == Content::unknown) {
    content_ = Content::special;
    if (const auto outline = decode_outline(encoded())) note_outline(*outline);
  }
  return content_ == Content::plain && kind_ == kind;
}

void RecentObject::assign(BytesView encoded, const Hash128& digest) {
  std::copy(encoded.begin(), encoded.end(), bytes() + key_size_);
  size_ = static_cast<std::uint32_t>(encoded.size());
  digest_ = digest;
  content_ = Content::unknown;
}

std::size_t RecentObject::block_bytes() const { return block_bytes_for(key_size_ + room_); }

RecentObject* RecentObjects::Segment::at(std::size_t offset) const {
  return std::launder(static_cast<RecentObject*>(static_cast<void*>(memory.get() + offset)));
}

RecentObject* RecentObjects::find(const KeyRef& key) const {
  const auto* found = index_.find(object_key_hash(key), [&](const RecentObject* object) {
    prefetch(object, kLookedAtBytes);
    return is_object_key_of(key, object->store_key());
  });
  return found != nullptr ? *found : nullptr;
}

void RecentObjects::expect(std::span<const KeyRef> keys) const {
  std::vector<std::uint64_t> hashes(keys.size());
  std::transform(keys.begin(), keys.end(), hashes.begin(), object_key_hash);
  for (const std::uint64_t hash : hashes) index_.expect(hash);
  for (const std::uint64_t hash : hashes) {
    if (const auto* likely = index_.find(hash, [](const RecentObject*) { return true; })) {
      prefetch(*likely, kLookedAtBytes);
    }
  }
}

RecentObject* RecentObjects::set(RecentObject* known, const KeyRef& key, BytesView encoded,
                                 const Hash128& digest) {
  const std::size_t room = room_for(encoded.size());
  const bool is_known = known != nullptr;
  // Each round of a strong partition reads its head several times, and its size varies widely.
  const auto is_head = [&key] { return is_collection_head(key.bucket, key.key); };
  const bool is_small =
      encoded.size() <= item_bytes_max_ || (encoded.size() <= bytes_max_ / kHeadShare && is_head());
  // A block that is much too large is given back.
  const bool fits = is_known && encoded.size() <= known->room_ &&
                    (known->room_ <= 2 * room || (known->room_ <= kSpareHeadBytes && is_head()));
  if (is_small && fits) {
    known->assign(encoded, digest);
    known->is_used_ = true;
    return known;
  }
  if (is_known) erase(known);
  write_object_key(key, store_key_);
  const std::size_t block_bytes = block_bytes_for(store_key_.size() + room);
  if (!is_small || block_bytes + kIndexBytes > bytes_max_) return nullptr;
  make_room(block_bytes);
  Segment& newest = segments_.back();
  char* block = newest.memory.get() + std::exchange(newest.end, newest.end + block_bytes);
  newest.has_slot(to_number(key.slot())) = true;
  auto* object = new (block) RecentObject(object_key_hash(key), store_key_, room);
  object->assign(encoded, digest);
  object->is_used_ = is_known;
  index_.insert(object->hash_, object);
  ++count_;
  return object;
}

void RecentObjects::erase(RecentObject* object) {
  index_.erase(object->hash_, object);
  --count_;
  object->is_erased_ = true;
  hole_bytes_ += object->block_bytes();
}

std::vector<RecentObject*> RecentObjects::all_of(Slot slot) const {
  std::vector<RecentObject*> objects;
  for (const Segment& segment : segments_) {
    if (!segment.has_slot(to_number(slot))) continue;
    for (std::size_t at = 0; at < segment.end; at += segment.at(at)->block_bytes()) {
      RecentObject* object = segment.at(at);
      if (object->is_erased_ || slot_of_place(object->store_key()) != to_number(slot)) continue;
      objects.push_back(object);
    }
  }
  return objects;
}

void RecentObjects::erase_buckets(const std::set<Bytes, std::less<>>& buckets) {
  for (const Segment& segment : segments_) {
    for (std::size_t at = 0; at < segment.end; at += segment.at(at)->block_bytes()) {
      RecentObject* object = segment.at(at);
      if (object->is_erased_) continue;
      const auto parts = parse_object_key(object->store_key());
      if (parts && buckets.contains(parts->bucket)) erase(object);
    }
  }
}

void RecentObjects::make_room(std::size_t block_bytes) {
  const std::size_t size =
      std::max(block_bytes, std::min(kSegmentBytesMax, bytes_max_ / kSegmentCountMin));
  for (std::size_t count = 0;; ++count) {
    const bool is_patient = count < kSweepCountMax;
    const bool fits =
        !segments_.empty() && segments_.back().end + block_bytes <= segments_.back().size;
    if (!fits && is_patient && hole_bytes_ > segment_bytes_ / 4) {
      sweep(Unused::stay);
    } else if (bytes() + kIndexBytes + (fits ? 0 : size) > bytes_max_) {
      sweep(is_patient ? Unused::go : Unused::go_with_used);
    } else if (fits) {
      return;
    } else {
      segments_.push_back({std::make_unique_for_overwrite<char[]>(size), size});
      segment_bytes_ += size;
    }
  }
}

void RecentObjects::sweep(Unused unused) {
  // If there is none left, the count of bytes is wrong.
  DYNAKV_CHECK(!segments_.empty());
  Segment segment = std::move(segments_.front());
  segments_.pop_front();
  const std::size_t end = std::exchange(segment.end, 0);
  segment.slots.reset();
  // Their cells have long been out of the processor's caches.
  for (std::size_t at = 0; at < end; at += segment.at(at)->block_bytes()) {
    index_.expect(segment.at(at)->hash_);
  }
  for (std::size_t at = 0; at < end;) {
    RecentObject* object = segment.at(at);
    const std::size_t block_bytes = object->block_bytes();
    if (unused == Unused::go_with_used) object->is_used_ = false;
    if (unused != Unused::stay && !object->is_erased_ && !std::exchange(object->is_used_, false)) {
      sometimes(Sometimes::object_evicted);
      if (farewell_) farewell_(*object);
      erase(object);
    }
    if (object->is_erased_) {
      hole_bytes_ -= block_bytes;
    } else {
      segment.has_slot(slot_of_place(object->store_key())) = true;
      if (segment.end != at) {
        index_.erase(object->hash_, object);
        std::memmove(segment.memory.get() + segment.end, object, block_bytes);
        index_.insert(segment.at(segment.end)->hash_, segment.at(segment.end));
      }
      segment.end += block_bytes;
    }
    at += block_bytes;
  }
  if (segment.end > 0) return segments_.push_back(std::move(segment));
  segment_bytes_ -= segment.size;
}

}  // namespace dynakv
