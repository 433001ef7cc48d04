// The memory and event-loop time that the requests of the HTTP API share.
//
// Threads: the node's.
#pragma once

#include <coroutine>
#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

namespace dynakv::api {

class WorkShare {
 public:
  /// Counts memory towards the budget for as long as it lives.
  class Charge {
   public:
    explicit Charge(std::size_t& total) : total_(total) {}
    ~Charge() { set(0); }
    Charge(const Charge&) = delete;
    Charge& operator=(const Charge&) = delete;

    void set(std::size_t bytes) { total_ += bytes - std::exchange(bytes_, bytes); }

   private:
    std::size_t& total_;
    std::size_t bytes_ = 0;
  };

  struct Pause {
    bool await_ready() const { return share.has_time(); }
    void await_suspend(std::coroutine_handle<> handler) const { share.paused_.push_back(handler); }
    void await_resume() const {}

    WorkShare& share;
  };

  /// `connection_bytes` returns what the port's connections hold of the same budget.
  WorkShare(std::size_t budget, std::function<std::size_t()> connection_bytes)
      : budget_(budget), connection_bytes_(std::move(connection_bytes)) {}

  std::size_t budget() const { return budget_; }
  std::size_t held_bytes() const { return working_bytes_ + response_bytes_; }
  /// For a request, or for what it has read.
  Charge charge_work() { return Charge(working_bytes_); }
  /// For a response that is being built.
  Charge charge_response() { return Charge(response_bytes_); }
  /// Whether responses may grow by this much without causing the eviction of a connection.
  bool has_room_for(std::size_t bytes) const {
    return response_bytes_ + connection_bytes_() + bytes <= budget_ / 4 * 3;
  }

  /// Notes that a handler has parsed or encoded this many bytes in the current turn.
  void spend(std::size_t bytes) { spent_bytes_ += bytes; }
  bool has_time() const { return spent_bytes_ < kTurnBytes; }
  /// Suspends a handler until a later turn if the current one is used up.
  Pause pace() { return {*this}; }
  bool has_paused() const { return !paused_.empty(); }
  void begin_turn() { spent_bytes_ = 0; }
  /// Resumes the suspended handlers in order, while there is time.
  void resume_paused() {
    while (has_paused() && has_time()) {
      const std::coroutine_handle<> handler = paused_.front();
      paused_.pop_front();
      handler.resume();
    }
  }

 private:
  static constexpr std::size_t kTurnBytes = std::size_t{1} << 20;

  std::size_t budget_;
  std::function<std::size_t()> connection_bytes_;
  std::size_t working_bytes_ = 0;
  std::size_t response_bytes_ = 0;
  std::size_t spent_bytes_ = 0;
  std::deque<std::coroutine_handle<>> paused_;
};

}  // namespace dynakv::api
