// Whole HTTP connections: the parser, the routes and their handlers, against a core in memory.
#pragma once

#include <vector>

#include "dynakv/base/bytes.h"

namespace dynakv::fuzz {

std::vector<Bytes> sample_http_connections();

/// The first byte chooses how the rest is cut, whether the client is slow to read, whether it has
/// a TLS certificate, and whether it ends its input or just falls silent.
void run_http_connection(BytesView input);

}  // namespace dynakv::fuzz
