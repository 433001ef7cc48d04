// A bucket and a key with their hashes. A request computes the hashes once, on arrival. For an item
// of a collection, `bucket` is the bucket's item keyspace (item_key.h).
//
// A key has a placement and an identity, and code must not use one for the other. The token decides
// the slot, the order in the store and the Merkle leaf; a collection's items share it. The key
// hash distinguishes keys in context scopes, sessions, Merkle entries and hash tables. Both values
// are part of the stored and wire formats.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/object/item_key.h"

namespace dynakv {

struct KeyHashes {
  /// Placement: the position on the ring.
  Token token{};
  /// Identity within the bucket.
  std::uint64_t key_hash = 0;
  std::uint64_t bucket_hash = 0;

  Slot slot() const { return slot_of(token); }
};

inline KeyHashes hashes_of(BytesView bucket, BytesView key) {
  const std::uint64_t key_hash = hash64(key);
  if (is_item_keyspace(bucket)) [[unlikely]] {
    return {token_of_key(split_item_key(key).partition_key), key_hash, hash64(bucket)};
  }
  // A plain key is placed by its own hash. This equals token_of_key(key) without hashing twice.
  return {static_cast<Token>(key_hash), key_hash, hash64(bucket)};
}

/// A view: the bytes belong to the request, which must outlive it.
struct KeyRef : KeyHashes {
  KeyRef(BytesView bucket_name, BytesView key_bytes)
      : KeyRef(bucket_name, key_bytes, hashes_of(bucket_name, key_bytes)) {}
  /// REQUIRES: `hashes` belong to this bucket and key.
  KeyRef(BytesView bucket_name, BytesView key_bytes, const KeyHashes& hashes)
      : KeyHashes(hashes), bucket(bucket_name), key(key_bytes) {}

  /// The position before all keys of the bucket that have this token. It identifies no object.
  static KeyRef position(BytesView bucket_name, Token at) {
    return {bucket_name, {}, {.token = at, .bucket_hash = hash64(bucket_name)}};
  }

  const KeyHashes& hashes() const { return *this; }

  BytesView bucket;
  BytesView key;
};

}  // namespace dynakv
