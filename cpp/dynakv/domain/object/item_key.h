// How the items of collections are named (docs/internals/collections.md).
//
// Each bucket has two keyspaces: its plain keys, and its items. Wherever messages and store keys
// name a bucket, they name a keyspace, so replication and repair treat an item like any other key.
//
//   keyspace := bucket                                 plain keys
//             | bucket 0xff                            items
//   item key := length:u16 partition_key sort_key      big-endian
//
// Bucket names are UTF-8, which never contains 0xff.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/base/bytes.h"

namespace dynakv {

inline constexpr char kItemKeyspaceSuffix = '\xff';
inline constexpr std::size_t kPartitionKeyBytesMax = 1024;
inline constexpr std::size_t kSortKeyBytesMax = 2048;

inline bool is_item_keyspace(BytesView keyspace) { return keyspace.ends_with(kItemKeyspaceSuffix); }

inline Bytes item_keyspace_of(BytesView bucket) { return Bytes(bucket) + kItemKeyspaceSuffix; }

/// The bucket that determines the keyspace's properties and rights.
inline BytesView bucket_of_keyspace(BytesView keyspace) {
  if (is_item_keyspace(keyspace)) keyspace.remove_suffix(1);
  return keyspace;
}

/// With an empty sort key, the prefix of all item keys of the collection.
/// REQUIRES: the partition key has fewer than 65,536 bytes.
inline Bytes item_key(BytesView partition_key, BytesView sort_key) {
  Bytes key{static_cast<char>(partition_key.size() >> 8), static_cast<char>(partition_key.size())};
  key.append(partition_key).append(sort_key);
  return key;
}

struct ItemKeyParts {
  BytesView partition_key;
  BytesView sort_key;
};

/// Both parts are empty if the bytes are not an item_key().
inline ItemKeyParts split_item_key(BytesView key) {
  if (key.size() < 2) return {};
  const std::size_t length =
      std::size_t{static_cast<std::uint8_t>(key[0])} << 8 | static_cast<std::uint8_t>(key[1]);
  if (length > key.size() - 2) return {};
  return {key.substr(2, length), key.substr(2 + length)};
}

/// Whether this is the item with the empty sort key: the head of a collection in a strong bucket.
inline bool is_collection_head(BytesView keyspace, BytesView key) {
  return is_item_keyspace(keyspace) && split_item_key(key).sort_key.empty();
}

}  // namespace dynakv
