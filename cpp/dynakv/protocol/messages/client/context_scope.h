// Which read a context comes from.
#pragma once

#include <cstdint>

#include "dynakv/domain/object/key_ref.h"

namespace dynakv {

/// Binds a context to the key it was read from: actors count for a whole slot, so a context of
/// another key would cover events it never saw.
inline std::uint64_t context_scope(const KeyRef& key) {
  return hash64_of_pair(key.bucket_hash, key.key_hash);
}
inline std::uint64_t context_scope(BytesView bucket, BytesView key) {
  return context_scope(KeyRef(bucket, key));
}

/// When a client read a key, to compare with the clears of its bucket.
struct ReadOrigin {
  std::uint64_t bucket_hash = 0;
  LayoutVersion layout{};
};

}  // namespace dynakv
