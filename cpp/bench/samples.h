// Objects and messages for the counted workloads.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/domain/object/object.h"

namespace dynakv::bench {

/// Each value of a sample has so many bytes.
inline constexpr std::size_t kSampleValueBytes = 100;

/// A context of three actors with this counter, and one value or one for each of them.
Object object_of(std::uint64_t siblings, std::uint64_t counter);
/// One more write, which had seen the first sibling. REQUIRES: counters are below 101.
Object after_one_write(Object object);

/// An owner is sent an object with one value, under a key of 16 bytes.
Message replica_put();
/// Takes one frame from its bytes.
void decode_once(FrameReader& reader, BytesView frame);

}  // namespace dynakv::bench
