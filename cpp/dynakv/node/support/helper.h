// A thread that does one thing for a node's loop whenever it is asked, so that the loop can go on:
// it syncs the store, reads ahead in it, or saves a backup.
//
// Invariant: at most one call is under way, and it begins after request().
//
// Threads: request(), take_result() and wait() belong to one thread; the work is done on another.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

#include "dynakv/base/result.h"

namespace dynakv {

class Helper {
 public:
  /// `name` is its thread's; `notify` is called on that thread whenever a result is there.
  Helper(const char* name, std::function<Status()> work, std::function<void()> notify);
  /// Waits for work that is under way.
  ~Helper();
  Helper(const Helper&) = delete;
  Helper& operator=(const Helper&) = delete;

  bool is_busy() const { return busy_; }
  /// REQUIRES: not is_busy().
  void request();
  /// The result of the last request, once; nothing while it is under way.
  std::optional<Status> take_result();
  /// Like take_result(), but waits for the end. REQUIRES: is_busy().
  Status wait();

 private:
  void run();
  Status work();

  const std::function<Status()> work_;
  const std::function<void()> notify_;
  /// Requested and not taken; of the caller's thread.
  bool busy_ = false;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool requested_ = false;
  bool stopping_ = false;
  std::optional<Status> result_;
  std::thread thread_;
};

}  // namespace dynakv
