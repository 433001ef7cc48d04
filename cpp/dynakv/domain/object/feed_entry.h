// One change in the journal of a feed. Disks and pages share this byte form, and an offset in a
// journal counts its bytes.
//
//   entry := (kibibytes << 1 | is_item):varint digest:u64 key:string
#pragma once

#include <cstdint>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/hash.h"

namespace dynakv {

struct FeedEntry {
  /// The key is in the bucket's item keyspace.
  bool is_item = false;
  /// The size of the object, rounded down. A reader bounds its batches by it.
  std::uint64_t kibibytes = 0;
  /// feed_digest() of the object. Zero: the key must be read in any case.
  std::uint64_t digest = 0;
  BytesView key;
};

inline std::uint64_t feed_digest(const Hash128& of_object) { return of_object.low | 1U; }

inline void write_feed_entry(const FeedEntry& entry, ByteWriter& out) {
  out.varint(entry.kibibytes << 1U | (entry.is_item ? 1U : 0U));
  out.fixed(entry.digest);
  out.string(entry.key);
}

inline FeedEntry read_feed_entry(ByteReader& in) {
  const std::uint64_t head = in.varint();
  const auto digest = in.fixed<std::uint64_t>();
  return {(head & 1U) != 0, head >> 1U, digest, in.string()};
}

}  // namespace dynakv
