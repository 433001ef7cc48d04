// Where the keys, items and locks of a strong bucket are stored.
//
// A partition is named by the keyspace and key of its head. The head of a collection is its item
// with the empty sort key, which clients cannot write. A single-partition bucket is stored as one
// collection, whose partition key is a hash of the bucket's name:
//
//   sort key := 'k' key | 'c' item_key
//             | 'e' container_id name        an element of a large key (container_header.h)
//             | 'g' number:u64               a garbage marker (KeyState); big-endian
//             | 'u' upload:u64 number:u64    a container that is being written (PartWrite)
#pragma once

#include <compare>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/object/key_ref.h"

namespace dynakv::strong {

inline constexpr char kKeyTag = 'k';
inline constexpr char kItemTag = 'c';
inline constexpr char kElementTag = 'e';
inline constexpr char kGarbageTag = 'g';
inline constexpr char kUploadTag = 'u';

struct PartitionName {
  Bytes keyspace;
  Bytes key;

  KeyRef head() const { return {keyspace, key}; }
  /// Its items are records of their own; otherwise its only value is in the head's record.
  bool has_items() const { return is_item_keyspace(keyspace); }
  auto operator<=>(const PartitionName&) const = default;
};

struct Location {
  PartitionName partition;
  /// The record within the partition; empty for the head's. If the key names a collection or is
  /// empty, the prefix of the names of its items or keys.
  Bytes name;
};

/// For a key as clients name it. A lock is named like a collection, and is always in that head.
Location locate(const BucketProperties& bucket, BytesView keyspace, BytesView key, bool is_lock);
/// The slot that holds all keys of a single-partition bucket.
Slot slot_of_database(BytesView bucket);
/// For a key as it is stored.
Location locate_record(BytesView keyspace, BytesView key);

}  // namespace dynakv::strong
