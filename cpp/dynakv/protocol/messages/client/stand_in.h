// Where a write went instead of an owner.
#pragma once

#include "dynakv/base/types.h"

namespace dynakv {

/// A node that holds a hint for an owner, or for several.
struct StandIn {
  NodeId node;
  NodeId owner;

  bool operator==(const StandIn&) const = default;
};

}  // namespace dynakv
