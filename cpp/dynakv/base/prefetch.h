// Tokens are random, so most of what a request looks up is in none of the processor's caches. What
// is asked for early comes while other work goes on, and several such waits overlap.
#pragma once

#include <cstddef>
#include <cstdint>

namespace dynakv {

/// Asks the processor to fetch these bytes. They need not exist, and nothing else changes. But an
/// address that no page has, such as null, costs a walk through the page tables each time.
[[gnu::always_inline]] inline void prefetch(const void* first, std::size_t bytes = 1) {
  constexpr std::size_t kLineBytes = 64;
  const auto at = reinterpret_cast<std::uintptr_t>(first);
  for (std::size_t offset = 0; offset + 1 < bytes; offset += kLineBytes) {
    __builtin_prefetch(reinterpret_cast<const void*>(at + offset));
  }
  __builtin_prefetch(reinterpret_cast<const void*>(at + bytes - 1));
  asm volatile("");  // GCC drops calls of functions that do nothing but prefetch
}

}  // namespace dynakv
