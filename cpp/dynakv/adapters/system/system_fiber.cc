#include "dynakv/adapters/system/system_fiber.h"

#include <exception>
#include <utility>

#include "dynakv/adapters/system/fiber_stack.h"

namespace dynakv {
namespace {

class SystemFiber final : public Fiber {
 public:
  SystemFiber()
      : stack_(
            FiberStack::make([](void* self) { static_cast<SystemFiber*>(self)->serve(); }, this)) {}

  ~SystemFiber() override {
    is_ending_ = true;
    if (has_stack()) stack_->enter();
  }

  bool has_stack() const { return stack_ != nullptr; }

  bool start(std::function<void()> function) override {
    function_ = std::move(function);
    return resume();
  }

  bool resume() override {
    stack_->enter();
    if (thrown_) std::rethrow_exception(std::exchange(thrown_, nullptr));
    return !function_;
  }

  void suspend() override {
    // The runtime keeps one list of exceptions for all stacks of a thread.
    if (std::uncaught_exceptions() > 0 || std::current_exception()) return;
    if (!is_ending_) stack_->leave(false);
    if (is_ending_) throw Unwind{};
  }

 private:
  struct Unwind {};

  void serve() {
    while (true) {
      try {
        if (function_) function_();
      } catch (...) {
        thrown_ = std::current_exception();
      }
      function_ = nullptr;
      stack_->leave(is_ending_);
    }
  }

  std::unique_ptr<FiberStack> stack_;
  std::function<void()> function_;
  std::exception_ptr thrown_;
  bool is_ending_ = false;
};

}  // namespace

std::unique_ptr<Fiber> make_system_fiber() {
  auto fiber = std::make_unique<SystemFiber>();
  return fiber->has_stack() ? std::move(fiber) : nullptr;
}

}  // namespace dynakv
