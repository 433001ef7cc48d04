// The versions of large objects that are not in memory: all that is known of each, but its value.
//
// Why: most puts replace the value that their writer has seen. They need only the old context, and
// the Merkle trees the old digest. A version takes some 200 bytes, so far more of them fit into
// memory than large objects do, and such a put reads nothing (PERFORMANCE §2.2). Only simple
// objects have one (SimpleObject).
//
// Invariant: a version is that of the stored object, so long as each change is noted.
#pragma once

#include <cstddef>
#include <optional>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/storage/recent_objects.h"

namespace dynakv {

class VersionMap {
 public:
  struct Version {
    /// It has no value, content type or expiry, and `written_at` holds the size of the whole one.
    SimpleObject object;
    /// digest_of_object() the whole one.
    Hash128 digest;
  };

  /// `small_bytes_max`: larger objects have a version.
  VersionMap(std::size_t bytes_max, std::size_t small_bytes_max);

  bool is_empty() const { return versions_.count() == 0; }
  bool contains(const KeyRef& key) const { return !is_empty() && versions_.find(key) != nullptr; }
  /// Empty says nothing about the key.
  std::optional<Version> find(const KeyRef& key) const;
  /// The same in its encoded form; null says nothing. Valid until the next change.
  RecentObject* find_encoded(const KeyRef& key) const { return versions_.find(key); }
  /// shape_of() the whole object, if its version is here.
  std::optional<ObjectShape> find_shape(const KeyRef& key) const;

  /// The key has this object now; empty: none. A zero `digest` is not known yet.
  void note(const KeyRef& key, BytesView encoded, const Hash128& digest) {
    if (encoded.size() > small_bytes_max_ || !is_empty()) replace(key, encoded, digest);
  }
  /// The same of an object that leaves the memory.
  void note(RecentObject& object);
  void forget(const KeyRef& key) { note(key, {}, {}); }
  void forget(Slot slot);
  void forget(const std::set<Bytes, std::less<>>& buckets) { versions_.erase_buckets(buckets); }

 private:
  void replace(const KeyRef& key, BytesView encoded, const Hash128& digest);

  const std::size_t small_bytes_max_;
  /// Objects without their values, with the digests of the whole ones.
  RecentObjects versions_;
};

}  // namespace dynakv
