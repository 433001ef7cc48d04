// A thread that repeats one task, and rests between its runs.
//
// Threads: any.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace dynakv {

class BackgroundThread {
 public:
  using Interval = std::chrono::steady_clock::duration;
  /// Returns the time until its next run. After an exception, it runs again a second later.
  using Task = std::function<Interval(BackgroundThread&)>;

  /// The first run begins after `delay`. Throws std::system_error if no thread can be started.
  BackgroundThread(const char* name, Interval delay, Task task);
  /// Waits for a run that is in progress.
  ~BackgroundThread();
  BackgroundThread(const BackgroundThread&) = delete;
  BackgroundThread& operator=(const BackgroundThread&) = delete;

  /// The next run begins without a rest.
  void wake();
  /// For the task: waits, and returns false at once if the thread is to end.
  bool rest(Interval interval);

 private:
  bool await_run(Interval interval);

  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_woken_ = false;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace dynakv
