// Where a node passes a client's request.
#pragma once

#include "dynakv/base/types.h"

namespace dynakv {

struct ForwardTarget {
  NodeId node;
  /// Of a strong partition.
  Slot slot{};
  /// The node chooses the proposer, as for a request of its own client.
  bool is_relay = false;
};

}  // namespace dynakv
