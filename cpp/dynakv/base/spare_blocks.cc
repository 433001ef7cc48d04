#include "dynakv/base/spare_blocks.h"

#include <atomic>
#include <new>
#include <utility>

#include "dynakv/base/prefetch.h"

namespace dynakv {
namespace {

constinit thread_local SpareBlocks* spare_in_use = nullptr;
constinit std::atomic<BlockObserver> huge_block_observer = nullptr;

}  // namespace

void observe_huge_blocks(BlockObserver observer) { huge_block_observer = observer; }

SpareBlocks::Use::Use(SpareBlocks& spare) : before_(std::exchange(spare_in_use, &spare)) {}

SpareBlocks::Use::~Use() { spare_in_use = before_; }

void* SpareBlocks::take(std::size_t size) {
  if (size > kBlockBytesMax || by_size_[size] == nullptr) return nullptr;
  bytes_ -= size;
  Block* next = by_size_[size]->next;
  // It may be in the cache of the core that this thread had before.
  if (next != nullptr) prefetch(next);
  return std::exchange(by_size_[size], next);
}

void SpareBlocks::give(void* block, std::size_t size) {
  if (size < sizeof(Block) || size > kBlockBytesMax) return ::operator delete(block);
  by_size_[size] = new (block) Block{by_size_[size]};
  bytes_ += size;
  // All go, or sizes that nobody wants any more would keep the others out.
  if (bytes_ > kBytesMax) free_all();
}

[[gnu::noinline]] void SpareBlocks::free_all() {
  for (Block*& first : by_size_) {
    while (first != nullptr) ::operator delete(std::exchange(first, first->next));
  }
  bytes_ = 0;
}

#ifdef DYNAKV_WRAPS_NEW
// The linker's names for operator new(size_t) and operator delete(void*, size_t): see its --wrap.
extern "C" {

void* __real__Znwm(std::size_t size);

void* __wrap__Znwm(std::size_t size) {
  void* block = spare_in_use == nullptr ? nullptr : spare_in_use->take(size);
  if (block != nullptr) return block;
  if (size < kHugeBlockBytes) return __real__Znwm(size);
  block = __real__Znwm(size);
  if (const BlockObserver observer = huge_block_observer) observer(block, size);
  return block;
}

void __wrap__ZdlPvm(void* block, std::size_t size) noexcept {
  if (spare_in_use == nullptr || block == nullptr) return ::operator delete(block);
  spare_in_use->give(block, size);
}
}
#endif

}  // namespace dynakv
