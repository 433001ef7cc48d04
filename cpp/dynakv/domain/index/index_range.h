// The entries of an index that a query lists.
#pragma once

#include "dynakv/base/bytes.h"

namespace dynakv {

struct IndexRange {
  /// IndexDefinition::name
  Bytes index;
  /// From the one up to the other. The entries of oversize values come before these.
  Bytes first;
  Bytes last;
  bool is_reversed = false;

  /// Whether the one entry comes before the other.
  bool precedes(BytesView one, BytesView other) const {
    return is_reversed ? other < one : one < other;
  }
};

}  // namespace dynakv
