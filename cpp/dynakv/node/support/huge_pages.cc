#include "dynakv/node/support/huge_pages.h"

#include <sys/mman.h>

#include <cstddef>
#include <memory>

#include "dynakv/base/spare_blocks.h"

namespace dynakv {

void use_huge_pages() {
  observe_huge_blocks([](void* block, std::size_t size) {
    constexpr std::size_t kPageBytes = 2U << 20;
    if (std::align(kPageBytes, kPageBytes, block, size) == nullptr) return;
    (void)::madvise(block, size - size % kPageBytes, MADV_HUGEPAGE);  // only advice
  });
}

}  // namespace dynakv
