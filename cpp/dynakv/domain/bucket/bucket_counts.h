// The size of a bucket, or of the part of it that one node stores.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"

namespace dynakv {

struct BucketCounts {
  /// Keys with a value. An expired value counts until it is reaped.
  std::uint64_t keys = 0;
  /// Of keys and encoded objects, tombstones included, before compression.
  std::uint64_t bytes = 0;
  std::uint64_t tombstones = 0;
  std::uint64_t keys_with_siblings = 0;

  BucketCounts& operator+=(const BucketCounts& other) {
    keys += other.keys;
    bytes += other.bytes;
    tombstones += other.tombstones;
    keys_with_siblings += other.keys_with_siblings;
    return *this;
  }
  BucketCounts& operator-=(const BucketCounts& other) {
    keys -= other.keys;
    bytes -= other.bytes;
    tombstones -= other.tombstones;
    keys_with_siblings -= other.keys_with_siblings;
    return *this;
  }
  bool operator==(const BucketCounts&) const = default;
};

struct CountedBucket {
  Bytes name;
  BucketCounts counts;
};

}  // namespace dynakv
