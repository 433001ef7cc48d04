// Lets one command take turns with the rest of the node, and accounts for its working memory.
//
// A handler awaits pace() between pieces of work whose number a client controls. It is suspended
// there while the turn's time is used up, or its connection holds too many replies.
//
// Threads: the node's.
#pragma once

#include <coroutine>
#include <cstddef>
#include <functional>
#include <utility>

#include "dynakv/node/resp/arguments.h"

namespace dynakv::resp {

/// What a command may keep of its reads while earlier commands of its connection are unanswered.
inline constexpr std::size_t kReadAheadBytesMax = std::size_t{3} << 19;

class Pacer {
 public:
  struct Pause {
    bool await_ready() const { return pacer.is_cancelled_ || pacer.may_continue_(); }
    void await_suspend(std::coroutine_handle<> handler) const { pacer.suspended_ = handler; }
    void await_resume() const {
      if (pacer.is_cancelled_) throw CommandError("ERR the connection was closed");
    }

    Pacer& pacer;
  };

  /// Counts memory towards the command for as long as it lives.
  class Charge {
   public:
    explicit Charge(Pacer& pacer, std::size_t bytes = 0) : pacer_(pacer) { set(bytes); }
    ~Charge() { set(0); }
    Charge(const Charge&) = delete;
    Charge& operator=(const Charge&) = delete;

    void set(std::size_t bytes) { pacer_.charged_bytes_ += bytes - std::exchange(bytes_, bytes); }

   private:
    Pacer& pacer_;
    std::size_t bytes_ = 0;
  };

  /// `is_first` says whether the connection has sent the replies to all earlier commands.
  explicit Pacer(std::function<bool()> may_continue, std::function<bool()> is_first = nullptr)
      : may_continue_(std::move(may_continue)), is_first_(std::move(is_first)) {}

  /// Throws CommandError after cancel().
  Pause pace() { return {*this}; }

  /// Whether a read should drop this much data, and repeat after pace(). That then waits until the
  /// command is the first, so a pipeline holds the large values of only one command.
  bool defers(std::size_t read_bytes) {
    if (read_bytes <= kReadAheadBytesMax || !is_first_ || is_first_()) return false;
    is_deferred_ = true;
    return true;
  }
  bool is_deferred() const { return is_deferred_; }

  bool is_suspended() const { return static_cast<bool>(suspended_); }
  /// REQUIRES: is_suspended().
  void resume() { std::exchange(suspended_, {}).resume(); }
  void cancel() { is_cancelled_ = true; }
  std::size_t charged_bytes() const { return charged_bytes_; }

 private:
  std::function<bool()> may_continue_;
  std::function<bool()> is_first_;
  std::coroutine_handle<> suspended_;
  std::size_t charged_bytes_ = 0;
  bool is_cancelled_ = false;
  bool is_deferred_ = false;
};

}  // namespace dynakv::resp
