// What the allocator has given out and not got back. Unlike resident memory it falls as soon as a
// block is freed, so it shows a buffer that is empty and still keeps its room (I23).
#pragma once

#include <malloc.h>

#include <cstddef>

namespace dynakv {

/// It does not move under sanitizers, which bring their own allocator.
inline std::size_t heap_in_use() {
  const auto heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

}  // namespace dynakv
