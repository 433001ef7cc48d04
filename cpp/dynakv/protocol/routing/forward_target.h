// Where a node passes a client's request.
#pragma once

#include <cstdint>

#include "dynakv/base/types.h"

namespace dynakv {

struct ForwardTarget {
  NodeId node;
  /// Of a strong partition.
  Slot slot{};
  /// The node chooses the proposer, as for a request of its own client.
  bool is_relay = false;
  /// Of a write that this node has delegated: context_scope() of its key. Otherwise zero.
  std::uint64_t delegated_key = 0;
};

}  // namespace dynakv
