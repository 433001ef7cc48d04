// ContextToken: a context as users hold it: bound to the (bucket, key) that it was read from.
//
// Actors count for a whole slot, so a context of another key would cover events it never saw
// (DESIGN §4). As bytes it can be stored anywhere; what comes back damaged is refused.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/context.h"

namespace dynakv {

struct ContextToken {
  Context context;
  /// context_scope() of the bucket and key.
  std::uint64_t scope = 0;
  /// encode_observation(). It is no part of the causal order.
  Bytes observation;

  bool operator==(const ContextToken&) const = default;
};

/// token  := 0xdc version:u8 scope:u64 context observation? crc32c:u32
/// The version is 3 with an observation (observation.h) and 2 without. context: object_format.h
/// crc32c := CRC-32C of all bytes before it
Bytes encode_token(const ContextToken& token);

/// Errors: context_mismatch for bytes that are cut short, damaged, or no token.
Result<ContextToken> decode_token(BytesView bytes);

/// Errors: context_mismatch when a context of one scope is used for a key of another.
Status check_scope(std::uint64_t of_context, std::uint64_t of_key);

/// What a reader of both has seen. REQUIRES: they are of one key.
ContextToken join_tokens(const ContextToken& a, const ContextToken& b);

/// Errors: context_mismatch when the two are of different keys.
Status check_same_key(const ContextToken& a, const ContextToken& b);

}  // namespace dynakv
