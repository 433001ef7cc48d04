// Fuzz targets for strong buckets.
#pragma once

#include <vector>

#include "dynakv/base/bytes.h"

namespace dynakv::fuzz {

/// Writes of every kind with arbitrary payloads, on a running node. Each must get one reply, and
/// leave its partition readable.
void write_to_strong_buckets(BytesView input);
std::vector<Bytes> sample_strong_writes();

/// A stored record and the head in it.
void read_strong_record(BytesView input);
std::vector<Bytes> sample_strong_records();

}  // namespace dynakv::fuzz
