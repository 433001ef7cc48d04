// A coroutine that yields one result. Front ends use it to write a request that takes several round
// trips as sequential code.
//
// A task starts when it is awaited, or with start(). Destroying it destroys the coroutine, and all
// that it awaits, wherever it is suspended. Exceptions pass to the awaiting coroutine.
//
// GCC 12 destroys some temporaries twice inside a co_await expression (GCC bug 99576). Build
// aggregates and lambdas with non-trivial members in a statement of their own, and keep co_await
// out of conditional expressions.
//
// Threads: one.
#pragma once

#include <coroutine>
#include <exception>
#include <optional>
#include <type_traits>
#include <utility>

namespace dynakv {

template <typename T>
struct TaskResult {
  void return_value(T result) { value.emplace(std::move(result)); }
  std::optional<T> value;
};

template <>
struct TaskResult<void> {
  void return_void() {}
};

template <typename T = void>
class [[nodiscard]] Task {
 public:
  struct promise_type;
  using Handle = std::coroutine_handle<promise_type>;

  struct ResumeCaller {
    bool await_ready() const noexcept { return false; }
    std::coroutine_handle<> await_suspend(Handle task) const noexcept {
      return task.promise().caller;
    }
    void await_resume() const noexcept {}
  };

  struct promise_type : TaskResult<T> {
    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() const noexcept { return {}; }
    ResumeCaller final_suspend() const noexcept { return {}; }
    /// Without a caller, the exception reaches the node's loop, which stops the node.
    void unhandled_exception() {
      if (!has_caller) throw;
      error = std::current_exception();
    }

    std::coroutine_handle<> caller = std::noop_coroutine();
    bool has_caller = false;
    std::exception_ptr error;
  };

  Task() = default;
  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  Task& operator=(Task&& other) noexcept {
    std::swap(handle_, other.handle_);
    return *this;
  }
  ~Task() {
    if (handle_) handle_.destroy();
  }

  /// Runs a task that nobody awaits, up to its first suspension.
  void start() { handle_.resume(); }

  bool await_ready() const noexcept { return false; }
  /// Runs the task at once. One that ends without a suspension returns here, so a loop over many
  /// such tasks does not grow the stack.
  bool await_suspend(std::coroutine_handle<> caller) {
    handle_.promise().has_caller = true;
    handle_.resume();
    if (handle_.done()) return false;
    handle_.promise().caller = caller;
    return true;
  }
  T await_resume() {
    promise_type& promise = handle_.promise();
    if (promise.error) std::rethrow_exception(promise.error);
    if constexpr (!std::is_void_v<T>) return std::move(*promise.value);
  }

 private:
  explicit Task(Handle handle) : handle_(handle) {}

  Handle handle_;
};

}  // namespace dynakv
