#include "dynakv/adapters/rocksdb/platform/background_thread.h"

#include <pthread.h>

#include <chrono>
#include <exception>
#include <utility>

namespace dynakv {

BackgroundThread::BackgroundThread(const char* name, Duration delay, Work work)
    : thread_([this, name, delay, work = std::move(work)] {
        (void)::pthread_setname_np(::pthread_self(), name);
        for (Duration interval = delay; await_run(interval);) {
          try {
            interval = work(*this);
          } catch (const std::exception&) {
            interval = seconds(1);
          }
        }
      }) {}

BackgroundThread::~BackgroundThread() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void BackgroundThread::wake() {
  {
    const std::lock_guard lock(mutex_);
    is_woken_ = true;
  }
  changed_.notify_one();
}

bool BackgroundThread::rest(Duration interval) {
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, std::chrono::nanoseconds(interval.nanoseconds),
                            [this] { return is_stopping_; });
}

bool BackgroundThread::await_run(Duration interval) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, std::chrono::nanoseconds(interval.nanoseconds),
                    [this] { return is_woken_ || is_stopping_; });
  is_woken_ = false;
  return !is_stopping_;
}

}  // namespace dynakv
