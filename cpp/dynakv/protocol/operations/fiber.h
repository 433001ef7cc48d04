// A stack of its own, on which a long operation can stop and continue in a later step. It runs on
// its caller's thread, and only during start() and resume().
#pragma once

#include <cstddef>
#include <functional>

namespace dynakv {

class Fiber {
 public:
  Fiber() = default;
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;
  /// Unwinds a suspended function, by an exception that is no std::exception.
  virtual ~Fiber() = default;

  /// Each returns whether the function has ended, and throws what it has thrown. After its end,
  /// another one may start.
  virtual bool start(std::function<void()> function) = 0;
  virtual bool resume() = 0;
  /// Called by the function. It does nothing while an exception is thrown or handled.
  virtual void suspend() = 0;
};

/// Limits the time of a script, including that of its commands.
class ScriptClock {
 public:
  virtual ~ScriptClock() = default;

  /// Once true, it stays so.
  virtual bool is_exhausted() = 0;
  /// The time between these two does not count.
  virtual void pause() = 0;
  virtual void resume() = 0;
  /// The memory that the script holds.
  virtual std::size_t script_bytes() const = 0;
};

}  // namespace dynakv
