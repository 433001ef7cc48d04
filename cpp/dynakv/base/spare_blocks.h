// Small blocks of memory that a loop has freed, kept for its next requests.
//
// Why: a step makes hundreds of small strings and lists, and frees them together. glibc keeps seven
// blocks of a size at hand, and merges and splits the others again and again: that was a fifth of a
// get's time. A Python extension cannot bring another allocator, because blocks pass between it and
// libraries that use that of the process.
//
// So the linker leads our own calls of operator new and of sized operator delete through here
// (cmake/targets.cmake). Where it does not, as under sanitizers, nothing is ever kept.
//
// Invariant 1: each block comes from the operator new of the process, and is used again only for
// its very size. So any library and any thread may free it. Invariant 2: no more than kBytesMax are
// kept.
//
// Threads: one at a time.
#pragma once

#include <array>
#include <cstddef>

namespace dynakv {

inline constexpr std::size_t kHugeBlockBytes = 4U << 20;
using BlockObserver = void (*)(void* block, std::size_t size);
/// From now on, `observer` is called with each new block of kHugeBlockBytes or more, on any thread.
void observe_huge_blocks(BlockObserver observer);

class SpareBlocks {
 public:
  /// Larger blocks are few, and filling them costs more than getting them.
  static constexpr std::size_t kBlockBytesMax = 2048;
  /// Enough for several hundred requests that end together.
  static constexpr std::size_t kBytesMax = 1u << 20;

  /// While it lives, what this thread frees goes to `spare`, and what it allocates comes from
  /// there.
  class Use {
   public:
    explicit Use(SpareBlocks& spare);
    Use(const Use&) = delete;
    ~Use();

   private:
    SpareBlocks* const before_;
  };

  SpareBlocks() = default;
  SpareBlocks(const SpareBlocks&) = delete;
  ~SpareBlocks() { free_all(); }

  /// Null when there is none of this size.
  void* take(std::size_t size);
  /// Keeps or frees it. REQUIRES: operator new gave it for this size.
  void give(void* block, std::size_t size);
  std::size_t bytes() const { return bytes_; }

 private:
  struct Block {
    Block* next;
  };
  void free_all();

  std::size_t bytes_ = 0;
  std::array<Block*, kBlockBytesMax + 1> by_size_{};
};

}  // namespace dynakv
