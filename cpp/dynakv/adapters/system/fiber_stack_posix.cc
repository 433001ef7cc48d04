// On the C library's user contexts.
#include <sys/mman.h>
#include <ucontext.h>

#include <clocale>

#include "dynakv/adapters/system/fiber_stack.h"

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

constexpr std::size_t kFiberGuardBytes = std::size_t{64} << 10;

class UserContextStack final : public FiberStack {
 public:
  UserContextStack(void* stack, void (*run)(void*), void* argument)
      : stack_(stack), run_(run), argument_(argument) {
    own_.stack = stack;
    own_.stack_bytes = kBytes;
    if (__tsan_create_fiber != nullptr) own_.tsan = __tsan_create_fiber(0);
    getcontext(&own_.context);
    // Without the guard pages, because macOS clears the whole stack.
    own_.context.uc_stack = {.ss_sp = static_cast<char*>(stack) + kFiberGuardBytes,
                             .ss_size = kBytes - kFiberGuardBytes};
    makecontext(&own_.context, begin, 0);
    // ASan would otherwise clear its shadow of the whole stack at each switch.
    if (__sanitizer_start_switch_fiber != nullptr) own_.context.uc_stack = {};
  }

  ~UserContextStack() override {
    if (own_.tsan != nullptr) __tsan_destroy_fiber(own_.tsan);
    if (__asan_unpoison_memory_region != nullptr) __asan_unpoison_memory_region(stack_, kBytes);
    munmap(stack_, kBytes);
  }

  void enter() override {
    entered = this;
    if (own_.tsan != nullptr) caller_.tsan = __tsan_get_current_fiber();
    transfer(caller_, own_);
  }

  void leave(bool is_last) override { transfer(own_, caller_, !is_last); }

 private:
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

  static void begin() {
    note_arrival(nullptr, entered->caller_);
    entered->run_(entered->argument_);
  }

  /// makecontext() passes no pointers.
  static inline thread_local UserContextStack* entered = nullptr;

  void* stack_;
  void (*run_)(void*);
  void* argument_;
  Side own_;
  Side caller_;
};

}  // namespace

std::unique_ptr<FiberStack> FiberStack::make(void (*run)(void*), void* argument) {
  int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
#ifdef MAP_STACK
  flags |= MAP_STACK;
#endif
  void* stack = mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, flags, -1, 0);
  if (stack == MAP_FAILED) return nullptr;  // NOLINT(performance-no-int-to-ptr)
  if (mprotect(stack, kFiberGuardBytes, PROT_NONE) == 0) {
    return std::make_unique<UserContextStack>(stack, run, argument);
  }
  munmap(stack, kBytes);
  return nullptr;
}

}  // namespace dynakv
