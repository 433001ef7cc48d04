// Recent objects of a node in memory, in their byte form, by their key in the store.
//
// Each owner of a key looks here for every put and get, and a lookup mostly waits for memory. So an
// object is one block that begins with its key, and the index leads straight to it.
//
// Blocks lie side by side in a ring of segments. As blocks of the allocator they would be mixed
// with the short-lived ones of requests, and spread those over as many pages.
//
// Invariant 1: the segments and the index never take more than `bytes_max`.
// Invariant 2: which objects go first depends only on the order of the calls. Source: CLOCK
// (Corbató 1968), a segment at a time.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include <set>
#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/hash_index.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

/// An object, and what is known of it. The bytes of its key and then its own follow in memory.
class RecentObject {
 public:
  BytesView store_key() const { return {bytes(), key_size_}; }
  BytesView encoded() const { return {bytes() + key_size_, size_}; }
  /// digest_of_object() it, which is computed when it is first asked for.
  const Hash128& digest();
  /// It is of this kind, was written, and hides nothing: so it can be shown as it is.
  bool is_plain(ObjectKind kind);
  /// Who has just stored it knows that without another look at its bytes.
  void note_outline(const ObjectOutline& outline) {
    content_ = outline.hides_something() || outline.is_absent() ? Content::special : Content::plain;
    kind_ = outline.kind;
  }
  /// It is not among the next to go.
  void note_use() { is_used_ = true; }
  /// It was read from the store for a request that has yet to use it. That use is no cache hit.
  void note_prefetch() { is_prefetched_ = true; }
  bool take_prefetch() { return std::exchange(is_prefetched_, false); }

 private:
  friend class RecentObjects;
  /// REQUIRES: the memory behind it has room for the key, and so many bytes for the object.
  RecentObject(std::uint64_t hash, BytesView store_key, std::size_t room)
      : hash_(hash),
        room_(static_cast<std::uint32_t>(room)),
        key_size_(static_cast<std::uint16_t>(store_key.size())) {
    std::copy(store_key.begin(), store_key.end(), bytes());
  }

  /// REQUIRES: there is room for it.
  void assign(BytesView encoded, const Hash128& digest);
  /// How far the next block of its segment is.
  std::size_t block_bytes() const;
  const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  char* bytes() { return reinterpret_cast<char*>(this + 1); }

  /// object_key_hash().
  std::uint64_t hash_;
  /// Zero: not known yet.
  Hash128 digest_;
  std::uint32_t size_ = 0;
  /// How many bytes the object may have without another block.
  std::uint32_t room_;
  std::uint16_t key_size_;
  bool is_used_ = false;
  bool is_prefetched_ = false;
  /// Its block is a hole in its segment.
  bool is_erased_ = false;
  /// What its outline says; unknown until somebody asks or tells.
  enum class Content : std::uint8_t { unknown, special, plain };
  Content content_ = Content::unknown;
  /// Valid while the content is plain.
  ObjectKind kind_{};
};

/// What a reader needs of an object. A version (VersionMap) has its context and its digest.
enum class ReadNeed : std::uint8_t { values, version };

/// Where an object is. In neither place: it is absent, too large to be kept, or damaged.
struct Whereabouts {
  RecentObject* recent = nullptr;
  /// Who reads it waits for the disk.
  bool is_on_disk = false;
};

class RecentObjects {
 public:
  /// Is shown each object that must make room for others. REQUIRES: it does not use this memory.
  using Farewell = std::function<void(RecentObject&)>;

  /// `item_bytes_max`: larger objects are not kept, except the heads of strong collections.
  RecentObjects(std::size_t bytes_max, std::size_t item_bytes_max, Farewell farewell = {})
      : bytes_max_(bytes_max), item_bytes_max_(item_bytes_max), farewell_(std::move(farewell)) {}
  /// There is no room for any object.
  bool is_off() const { return bytes_max_ < sizeof(RecentObject); }
  bool is_too_large(std::size_t bytes) const { return bytes > item_bytes_max_; }
  RecentObjects(const RecentObjects&) = delete;
  RecentObjects& operator=(const RecentObjects&) = delete;

  /// Null when it is not here. Valid until the next set() or erase().
  RecentObject* find(const KeyRef& key) const;

  /// find() will soon be asked for these. The lookups then wait for memory together.
  void expect(std::span<const KeyRef> keys) const;

  /// Keeps the object in place of `known`, which find() gave for the key. A zero `digest` is not
  /// known yet. Returns null when there is no room for it: then there is nothing under the key.
  RecentObject* set(RecentObject* known, const KeyRef& key, BytesView encoded,
                    const Hash128& digest);
  void erase(RecentObject* object);
  /// It takes time for each object of any bucket.
  void erase_buckets(const std::set<Bytes, std::less<>>& buckets);

  /// In no order that means anything. erase() keeps them valid.
  std::vector<RecentObject*> all_of(Slot slot) const;
  std::size_t count() const { return count_; }
  /// What counts against `bytes_max`.
  std::size_t bytes() const { return segment_bytes_ + count_ * kIndexBytes; }

 private:
  static constexpr std::size_t kIndexBytes = HashIndex<RecentObject*>::kItemBytesMax;

  struct Segment {
    RecentObject* at(std::size_t offset) const;
    auto has_slot(std::size_t slot) { return slots[slot % slots.size()]; }
    bool has_slot(std::size_t slot) const { return slots[slot % slots.size()]; }

    std::unique_ptr<char[]> memory;
    std::size_t size = 0;
    /// Behind its last block.
    std::size_t end = 0;
    /// The slots of its objects, modulo the size. all_of() skips most segments by it.
    std::bitset<2048> slots;
  };
  enum class Unused : std::uint8_t { stay, go, go_with_used };

  /// Afterwards the newest segment has room for such a block. REQUIRES: `bytes_max` has.
  void make_room(std::size_t block_bytes);
  /// Closes the holes of the oldest segment, which then is the newest, or gone.
  void sweep(Unused unused);

  const std::size_t bytes_max_;
  const std::size_t item_bytes_max_;
  const Farewell farewell_;
  HashIndex<RecentObject*> index_;
  Bytes store_key_;
  /// The oldest comes first.
  std::deque<Segment> segments_;
  std::size_t segment_bytes_ = 0;
  std::size_t hole_bytes_ = 0;
  std::size_t count_ = 0;
};

}  // namespace dynakv
