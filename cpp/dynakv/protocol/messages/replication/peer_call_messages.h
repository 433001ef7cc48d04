// Messages between the front ends of two nodes (node/frontend/peer_calls.h). The core never sees
// them.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"

namespace dynakv {

struct PeerCall {
  Bytes payload;
};

struct PeerAnswer {
  /// Empty if the node has no front end that knows the call.
  Bytes payload;
};

}  // namespace dynakv
