// Plans the removal of consecutive elements of a sorted set or a stream, at the cost of the smaller
// part: either they are erased, or the container is cleared and the others are added again.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "dynakv/protocol/containers/container.h"

namespace dynakv::strong {

struct Trim {
  std::size_t removed_count = 0;
  /// The records are those to keep; otherwise those to erase.
  bool copies = false;
  std::vector<std::pair<Bytes, Bytes>> records;
};

/// `all` has one record for each element, and contains `removed`; both ascend. If the operation is
/// exhausted afterwards, the result is incomplete.
Trim plan_trim(Container& container, const NameRange& all, const NameRange& removed);

/// The bound in `all` before the element with this index, found from the nearer end.
Bytes bound_at(Container& container, NameRange all, std::size_t index);

}  // namespace dynakv::strong
