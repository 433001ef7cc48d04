// The patterns of KEYS and SCAN: *, ?, [a-c], [^a], and a backslash that escapes the next byte.
#pragma once

#include "dynakv/base/bytes.h"

namespace dynakv {

/// Takes time proportional to the product of both lengths at most.
bool glob_matches(BytesView pattern, BytesView text);

/// A prefix of every text that matches.
BytesView glob_prefix(BytesView pattern);

}  // namespace dynakv
