#include "dynakv/node/support/huge_blocks.h"

#include <array>
#include <atomic>
#include <bit>
#include <cstdint>

#include "dynakv/adapters/system/os.h"
#include "dynakv/base/spare_blocks.h"

namespace dynakv {

void watch_huge_blocks(int eventfd) {
  static std::atomic<int> descriptor;
  descriptor = eventfd;
  observe_huge_blocks([](void* block, std::size_t size) {
    static constexpr auto kOne = std::bit_cast<std::array<char, 8>>(std::uint64_t{1});
    os::advise_huge_pages(block, size);
    os::write_all(descriptor, {kOne.data(), kOne.size()});
  });
}

}  // namespace dynakv
