// A key of a bucket together with the hashes of both. A request hashes them once, where it comes
// in, and hands this on.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// A view: the bytes belong to the request, which must outlive it.
struct KeyRef {
  KeyRef(BytesView bucket_name, BytesView key_bytes)
      : KeyRef(bucket_name, key_bytes, token_of_key(key_bytes)) {}
  /// REQUIRES: `hash` is token_of_key(key_bytes).
  KeyRef(BytesView bucket_name, BytesView key_bytes, Token hash)
      : KeyRef(bucket_name, key_bytes, hash, hash64(bucket_name)) {}
  /// REQUIRES: the same, and `of_bucket` is hash64(bucket_name).
  KeyRef(BytesView bucket_name, BytesView key_bytes, Token hash, std::uint64_t of_bucket)
      : bucket(bucket_name), key(key_bytes), token(hash), bucket_hash(of_bucket) {}

  Slot slot() const { return slot_of(token); }

  BytesView bucket;
  BytesView key;
  Token token;
  std::uint64_t bucket_hash;
};

}  // namespace dynakv
