// A second stack for the calling thread, and the switch between the two.
//
// It uses the C library's user contexts, and on Windows the system's fibers. Boost.Context supports
// sanitizers only in a special build of that library, so the sanitized tests would not run the code
// that ships.
#pragma once

#include <cstddef>
#include <memory>

namespace dynakv {

class FiberStack {
 public:
  /// As much as a thread has. Except on macOS, only the pages that are used take memory.
  static constexpr std::size_t kBytes = std::size_t{8} << 20;

  /// The first enter() calls `run`, which must not return. Null if the system refuses the stack.
  static std::unique_ptr<FiberStack> make(void (*run)(void*), void* argument);
  virtual ~FiberStack() = default;

  /// Continues on this stack, until leave().
  virtual void enter() = 0;
  /// `is_last`: it will not be entered again.
  virtual void leave(bool is_last) = 0;
};

}  // namespace dynakv
