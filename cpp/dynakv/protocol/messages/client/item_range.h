// What a range read asks for.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// The sort keys in [start, stop). An empty `stop` means the end of the collection.
struct ItemRange {
  Bytes start;
  Bytes stop;
  bool is_reversed = false;
  /// The maximum number of live items in one page.
  std::uint32_t count_max = 0;

  /// Whether `one` comes before `other` in the order of the read.
  bool is_before(BytesView one, BytesView other) const {
    return is_reversed ? other < one : one < other;
  }
  /// Leaves the part of the range that follows a page. REQUIRES: `next` is not empty.
  void continue_at(BytesView next) { (is_reversed ? stop : start) = next; }
};

}  // namespace dynakv
