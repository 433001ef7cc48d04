#include "dynakv/adapters/lua/lua_budget.h"

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <new>

namespace dynakv::lua {
namespace {

// One instruction can take time in proportion to the heap: it may compare strings, convert one to
// a number, or follow a hash chain. The hook's interval times the heap's size stays below this.
constexpr std::size_t kBytesBetweenHooks = std::size_t{16} << 20;
constexpr std::size_t kHookIntervalMax = 200;
// Library functions that build long strings allocate blocks of this size as they go.
constexpr std::size_t kTimedBlockBytes = 4096;
constexpr Duration kTimeBetweenPauses = milliseconds(10);

Duration read_posix_clock(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return seconds(time.tv_sec) + Duration{time.tv_nsec};
}

/// Changes every few milliseconds, and needs no system call.
std::int64_t current_tick() {
#ifdef CLOCK_MONOTONIC_COARSE
  return read_posix_clock(CLOCK_MONOTONIC_COARSE).milliseconds();
#else
  return read_posix_clock(CLOCK_MONOTONIC).milliseconds();
#endif
}

}  // namespace

lua_State* Budget::new_state() {
  lua_State* state = lua_newstate(allocate, this);
  if (state == nullptr) throw std::bad_alloc();
  // Lua would exit the process after an error outside a protected call. Only an allocation can
  // fail there, for example for the stack of a suspended coroutine.
  lua_atpanic(state, [](lua_State* thread) -> int { of(thread).abort(AbortReason::memory); });
  return state;
}

Budget& Budget::of(lua_State* state) {
  void* budget = nullptr;
  lua_getallocf(state, &budget);
  return *static_cast<Budget*>(budget);
}

void Budget::start(lua_State* state, const ScriptLimits& limits, ScriptHost* host) {
  // A sample from the same tick is reused, which overstates the script's time by less than a tick.
  const std::int64_t tick = current_tick();
  if (tick != sampled_tick_ || sampled_thread_ != std::this_thread::get_id()) {
    sampled_thread_ = std::this_thread::get_id();
    sample_cpu_time(tick);
  }
  cpu_time_at_start_ = cpu_time_;
  time_limit_ = limits.time;
  host_ = host;
  offer_pause_at_ = cpu_time_ + kTimeBetweenPauses;
  used_at_start_ = used_;
  used_max_ = used_ + std::min(limits.memory_bytes, kUnlimited / 2);
  plan_collection();
  switch_to(state);
}

void Budget::stop() {
  running_ = nullptr;
  host_ = nullptr;
  used_max_ = rearm_above_ = collect_above_ = kUnlimited;
}

void Budget::switch_to(lua_State* thread) {
  running_ = thread;
  arm_hook();
}

void Budget::abort(AbortReason reason) {
  if (reason_ == AbortReason::none) reason_ = reason;
  throw Abort{};
}

void Budget::abort_with_exception() {
  if (!exception_) exception_ = std::current_exception();
  abort(AbortReason::exception);
}

bool Budget::is_exhausted() {
  if (reason_ != AbortReason::none) return true;
  const std::int64_t tick = current_tick();
  if (tick == sampled_tick_ || running_ == nullptr) return false;
  sample_cpu_time(tick);
  if (cpu_time_ - cpu_time_at_start_ <= time_limit_) return false;
  reason_ = AbortReason::time;
  return true;
}

void Budget::offer_pause() {
  offer_pause_at_ = cpu_time_ + kTimeBetweenPauses;
  try {
    host_->offer_pause();
  } catch (...) {
    abort_with_exception();
  }
}

void Budget::pause() { sample_cpu_time(current_tick()); }

void Budget::resume() {
  const Duration used = cpu_time_ - cpu_time_at_start_;
  sample_cpu_time(current_tick());
  cpu_time_at_start_ = cpu_time_ - used;
  offer_pause_at_ = cpu_time_ + kTimeBetweenPauses;
}

void Budget::sample_cpu_time(std::int64_t tick) {
  sampled_tick_ = tick;
  cpu_time_ = read_posix_clock(CLOCK_THREAD_CPUTIME_ID);
}

void Budget::arm_hook() {
  rearm_above_ = used_ * 2;
  const auto interval = std::clamp<std::size_t>(kBytesBetweenHooks / used_, 1, kHookIntervalMax);
  // The call hook covers library functions that call other library functions in a loop.
  lua_sethook(running_, hook, LUA_MASKCOUNT | LUA_MASKCALL, static_cast<int>(interval));
}

// Lua 5.1 does not collect garbage when an allocation fails, so the hook collects before that.
void Budget::plan_collection() {
  collect_above_ = used_ + std::max((used_max_ - used_) / 2, (used_max_ - used_at_start_) / 8);
}

void Budget::hook(lua_State* state, lua_Debug* /*event*/) {
  Budget& budget = of(state);
  budget.check();
  if (budget.used_ > budget.collect_above_) {
    lua_gc(state, LUA_GCCOLLECT, 0);
    budget.plan_collection();
  }
}

void* Budget::allocate(void* budget, void* block, std::size_t old_bytes, std::size_t new_bytes) {
  Budget& self = *static_cast<Budget*>(budget);
  if (new_bytes == 0) {
    std::free(block);
    self.used_ -= old_bytes;
    return nullptr;
  }
  const bool grows = new_bytes > old_bytes;
  if (grows && new_bytes >= kTimedBlockBytes && self.is_exhausted()) return nullptr;
  void* moved =
      grows && !self.fits(new_bytes - old_bytes) ? nullptr : std::realloc(block, new_bytes);
  if (moved == nullptr) {
    if (self.reason_ == AbortReason::none) self.reason_ = AbortReason::memory;
    return nullptr;
  }
  self.used_ = self.used_ - old_bytes + new_bytes;
  if (self.used_ > self.rearm_above_) self.arm_hook();
  return moved;
}

}  // namespace dynakv::lua
