#include "dynakv/adapters/system/system_fiber.h"

#include <sys/mman.h>
#include <ucontext.h>

#include <clocale>
#include <cstddef>
#include <exception>
#include <utility>

// Null unless the process has that sanitizer, which must be told of each change of stacks.
// NOLINTBEGIN(bugprone-reserved-identifier)
extern "C" {
[[gnu::weak]] void __sanitizer_start_switch_fiber(void**, const void*, std::size_t);
[[gnu::weak]] void __sanitizer_finish_switch_fiber(void*, const void**, std::size_t*);
[[gnu::weak]] void __asan_unpoison_memory_region(const volatile void*, std::size_t);
[[gnu::weak]] void* __tsan_get_current_fiber();
[[gnu::weak]] void* __tsan_create_fiber(unsigned);
[[gnu::weak]] void __tsan_destroy_fiber(void*);
[[gnu::weak]] void __tsan_switch_to_fiber(void*, unsigned);
}
// NOLINTEND(bugprone-reserved-identifier)

namespace dynakv {
namespace {

/// As much as a thread has. Only the pages that are used take memory.
constexpr std::size_t kFiberStackBytes = std::size_t{8} << 20;
constexpr std::size_t kFiberGuardBytes = std::size_t{64} << 10;

class SystemFiber final : public Fiber {
 public:
  explicit SystemFiber(void* stack) : stack_(stack) {
    own_.stack = stack;
    own_.stack_bytes = kFiberStackBytes;
    if (__tsan_create_fiber != nullptr) own_.tsan = __tsan_create_fiber(0);
    getcontext(&own_.context);
    own_.context.uc_stack = {.ss_sp = stack, .ss_size = kFiberStackBytes};
    makecontext(
        &own_.context, [] { entered->serve(); }, 0);
    // ASan would otherwise clear its shadow of the whole stack at each switch.
    own_.context.uc_stack = {};
  }

  ~SystemFiber() override {
    is_ending_ = true;
    enter();
    if (own_.tsan != nullptr) __tsan_destroy_fiber(own_.tsan);
    if (__asan_unpoison_memory_region != nullptr) {
      __asan_unpoison_memory_region(stack_, kFiberStackBytes);
    }
    munmap(stack_, kFiberStackBytes);
  }

  bool start(std::function<void()> function) override {
    function_ = std::move(function);
    return resume();
  }

  bool resume() override {
    enter();
    if (thrown_) std::rethrow_exception(std::exchange(thrown_, nullptr));
    return !function_;
  }

  void suspend() override {
    // The runtime keeps one list of exceptions for all stacks of a thread.
    if (std::uncaught_exceptions() > 0 || std::current_exception()) return;
    if (!is_ending_) transfer(own_, caller_);
    if (is_ending_) throw Unwind{};
  }

 private:
  struct Unwind {};
  struct Side {
    ucontext_t context{};
    const void* stack = nullptr;
    std::size_t stack_bytes = 0;
    void* tsan = nullptr;
  };

  static void note_arrival(void* fake_stack, Side& from) {
    if (__sanitizer_finish_switch_fiber == nullptr) return;
    __sanitizer_finish_switch_fiber(fake_stack, &from.stack, &from.stack_bytes);
  }

  static void transfer(Side& from, Side& to, bool returns = true) {
    // Scripts change the thread's locale.
    auto* const locale = uselocale(nullptr);
    void* fake_stack = nullptr;
    if (__sanitizer_start_switch_fiber != nullptr) {
      __sanitizer_start_switch_fiber(returns ? &fake_stack : nullptr, to.stack, to.stack_bytes);
    }
    if (to.tsan != nullptr) __tsan_switch_to_fiber(to.tsan, 0);
    swapcontext(&from.context, &to.context);
    note_arrival(fake_stack, to);
    uselocale(locale);
  }

  void enter() {
    entered = this;
    if (own_.tsan != nullptr) caller_.tsan = __tsan_get_current_fiber();
    transfer(caller_, own_);
  }

  void serve() {
    note_arrival(nullptr, caller_);
    while (true) {
      try {
        if (function_) function_();
      } catch (...) {
        thrown_ = std::current_exception();
      }
      function_ = nullptr;
      transfer(own_, caller_, !is_ending_);
    }
  }

  /// makecontext() passes no pointers.
  static inline thread_local SystemFiber* entered = nullptr;

  void* stack_;
  Side own_;
  Side caller_;
  std::function<void()> function_;
  std::exception_ptr thrown_;
  bool is_ending_ = false;
};

}  // namespace

std::unique_ptr<Fiber> make_system_fiber() {
  void* stack = mmap(nullptr, kFiberStackBytes, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
  if (stack == MAP_FAILED) return nullptr;  // NOLINT(performance-no-int-to-ptr)
  if (mprotect(stack, kFiberGuardBytes, PROT_NONE) == 0)
    return std::make_unique<SystemFiber>(stack);
  munmap(stack, kFiberStackBytes);
  return nullptr;
}

}  // namespace dynakv
