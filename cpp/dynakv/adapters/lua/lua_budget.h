// Enforces the limits on the CPU time and memory of a script.
//
// Lua is compiled as C++, so its errors are exceptions and run destructors. An abort is an
// exception too, but no Lua error, so it calls no error handler. Lua's protected calls catch every
// exception; their callers therefore call check() next. After an abort the Lua state is closed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <limits>
#include <thread>

#include <lua5.1/lua.hpp>

#include "dynakv/adapters/lua/lua_engine.h"

namespace dynakv::lua {

enum class AbortReason : std::uint8_t { none, time, memory, reply_size, reply_depth, exception };

/// Thrown to end a script. The budget has the reason.
struct Abort {};

class Budget : public ScriptClock {
 public:
  /// A Lua state that allocates from this budget, without a limit until start().
  lua_State* new_state();
  static Budget& of(lua_State* state);

  /// The memory that is already in use does not count against the limit.
  void start(lua_State* state, const ScriptLimits& limits, ScriptHost* host = nullptr);
  /// Lifts the limits.
  void stop();
  /// Names the Lua thread that runs next.
  void switch_to(lua_State* thread);

  /// Throws Abort if a limit is exceeded. Makes at most one system call per tick of the kernel.
  void check() {
    if (is_exhausted()) throw Abort{};
    if (host_ != nullptr && cpu_time_ >= offer_pause_at_) offer_pause();
  }
  bool is_exhausted() final;
  void pause() final;
  void resume() final;
  [[noreturn]] void abort(AbortReason reason);
  /// Aborts, and keeps the exception that is being handled.
  [[noreturn]] void abort_with_exception();

  /// Accounts for memory outside Lua's heap. Throws Abort if it does not fit.
  void charge(std::size_t bytes) {
    if (!fits(bytes)) abort(AbortReason::memory);
    used_ += bytes;
  }
  void refund(std::size_t bytes) { used_ -= bytes; }

  std::size_t used_bytes() const { return used_; }
  std::size_t script_bytes() const final {
    return used_ > used_at_start_ ? used_ - used_at_start_ : 0;
  }
  AbortReason reason() const { return reason_; }
  const std::exception_ptr& exception() const { return exception_; }

 private:
  static constexpr std::size_t kUnlimited = std::numeric_limits<std::size_t>::max();

  static void* allocate(void* budget, void* block, std::size_t old_bytes, std::size_t new_bytes);
  static void hook(lua_State* state, lua_Debug* event);

  bool fits(std::size_t bytes) const { return used_ <= used_max_ && bytes <= used_max_ - used_; }
  void offer_pause();
  void sample_cpu_time(std::int64_t tick);
  void arm_hook();
  void plan_collection();

  /// Null outside a script.
  lua_State* running_ = nullptr;
  ScriptHost* host_ = nullptr;
  AbortReason reason_ = AbortReason::none;
  std::exception_ptr exception_;

  std::size_t used_ = 0;
  std::size_t used_at_start_ = 0;
  std::size_t used_max_ = kUnlimited;
  std::size_t rearm_above_ = kUnlimited;
  std::size_t collect_above_ = kUnlimited;

  std::thread::id sampled_thread_;
  std::int64_t sampled_tick_ = 0;
  Duration cpu_time_;
  Duration cpu_time_at_start_;
  Duration time_limit_;
  Duration offer_pause_at_;
};

}  // namespace dynakv::lua
