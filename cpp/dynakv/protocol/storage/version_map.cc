#include "dynakv/protocol/storage/version_map.h"

#include "dynakv/base/check.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// Room for a context of some eighty actors.
constexpr std::size_t kVersionBytesMax = 1024;

}  // namespace

VersionMap::VersionMap(std::size_t bytes_max, std::size_t small_bytes_max)
    : small_bytes_max_(small_bytes_max), versions_(bytes_max, kVersionBytesMax) {}

std::optional<VersionMap::Version> VersionMap::find(const KeyRef& key) const {
  RecentObject* known = versions_.find(key);
  if (known == nullptr) return std::nullopt;
  Version version{.digest = known->digest()};
  const bool is_simple = decode_simple_object(known->encoded(), version.object);
  DYNAKV_CHECK(is_simple);
  return version;
}

std::optional<ObjectShape> VersionMap::find_shape(const KeyRef& key) const {
  const auto version = find(key);
  if (!version) return std::nullopt;
  const std::optional<SiblingView>& sibling = version->object.sibling;
  if (!sibling) return shape_of(encode_object(version->object));
  return ObjectShape{static_cast<std::uint32_t>(sibling->written_at.packed), true};
}

void VersionMap::note(RecentObject& object) {
  if (object.encoded().size() <= small_bytes_max_) return;
  const ObjectKeyParts parts = parse_object_key(object.store_key()).value();
  replace({parts.bucket, parts.key}, object.encoded(), object.digest());
}

void VersionMap::replace(const KeyRef& key, BytesView encoded, const Hash128& digest) {
  if (versions_.is_off()) return;
  RecentObject* known = versions_.find(key);
  SimpleObject object;
  if (encoded.size() <= small_bytes_max_ || !decode_simple_object(encoded, object)) {
    if (known != nullptr && !canary(Canary::version_outlives_object)) versions_.erase(known);
    return;
  }
  if (object.sibling) {
    object.sibling->value = object.sibling->content_type = {};
    object.sibling->expires_at_ms = 0;
    object.sibling->written_at.packed = encoded.size();
  }
  versions_.set(known, key, encode_object(object),
                digest != Hash128{} ? digest : digest_of_object(encoded));
}

void VersionMap::forget(Slot slot) {
  for (RecentObject* version : versions_.all_of(slot)) versions_.erase(version);
}

}  // namespace dynakv
