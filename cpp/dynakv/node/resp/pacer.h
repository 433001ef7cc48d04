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

  explicit Pacer(std::function<bool()> may_continue) : may_continue_(std::move(may_continue)) {}

  /// Throws CommandError after cancel().
  Pause pace() { return {*this}; }

  bool is_suspended() const { return static_cast<bool>(suspended_); }
  /// REQUIRES: is_suspended().
  void resume() { std::exchange(suspended_, {}).resume(); }
  void cancel() { is_cancelled_ = true; }
  std::size_t charged_bytes() const { return charged_bytes_; }

 private:
  std::function<bool()> may_continue_;
  std::coroutine_handle<> suspended_;
  std::size_t charged_bytes_ = 0;
  bool is_cancelled_ = false;
};

}  // namespace dynakv::resp
