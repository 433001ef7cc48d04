// The cursors of SCAN in strong databases. Their keys are stored in byte order, so a position is a
// key, and the proposer remembers which key each number stands for.
//
// An unknown number stands for the start. A scan therefore repeats keys after a failover, or after
// a long pause on a busy node, which Redis's guarantee allows; it never misses one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>

#include "dynakv/base/bytes.h"

namespace dynakv::resp {

/// Beyond this, the oldest cursors are forgotten.
inline constexpr std::size_t kCursorBytesMax = std::size_t{8} << 20;

class ScanCursors {
 public:
  /// 0 for the empty position; otherwise a number of 53 bits.
  std::uint64_t add(Bytes position);
  BytesView find(std::uint64_t cursor) const;

 private:
  struct Position {
    Bytes key;
    /// How often it is in `order_`.
    std::size_t use_count = 0;
  };

  std::map<std::uint64_t, Position> positions_;
  std::deque<std::uint64_t> order_;
  std::size_t bytes_ = 0;
};

}  // namespace dynakv::resp
