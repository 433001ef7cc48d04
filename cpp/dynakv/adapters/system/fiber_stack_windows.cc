#include <windows.h>

#include "dynakv/adapters/system/fiber_stack.h"
#include "dynakv/base/check.h"

namespace dynakv {
namespace {

class WindowsFiberStack final : public FiberStack {
 public:
  explicit WindowsFiberStack(void* fiber) : own_(fiber) {}
  ~WindowsFiberStack() override { ::DeleteFiber(own_); }

  void enter() override {
    // Only a fiber can switch to another. The thread belongs to the host program, and is restored.
    const bool is_thread = ::IsThreadAFiber() == 0;
    caller_ = is_thread ? ::ConvertThreadToFiberEx(nullptr, FIBER_FLAG_FLOAT_SWITCH)
                        : ::GetCurrentFiber();
    DYNAKV_CHECK(caller_ != nullptr);
    ::SwitchToFiber(own_);
    if (is_thread) ::ConvertFiberToThread();
  }

  void leave(bool /*is_last*/) override { ::SwitchToFiber(caller_); }

 private:
  void* own_;
  void* caller_ = nullptr;
};

}  // namespace

std::unique_ptr<FiberStack> FiberStack::make(void (*run)(void*), void* argument) {
  void* fiber = ::CreateFiberEx(0, kBytes, FIBER_FLAG_FLOAT_SWITCH, run, argument);
  return fiber == nullptr ? nullptr : std::make_unique<WindowsFiberStack>(fiber);
}

}  // namespace dynakv
