// A BackgroundTask on a thread of its own. After an exception, its work runs again a second later.
//
// Threads: any.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "dynakv/adapters/rocksdb/platform/rocksdb_platform.h"

namespace dynakv {

class BackgroundThread final : public BackgroundTask {
 public:
  /// See RocksDbPlatform::start().
  BackgroundThread(const char* name, Duration delay, Work work);
  ~BackgroundThread() override;
  BackgroundThread(const BackgroundThread&) = delete;
  BackgroundThread& operator=(const BackgroundThread&) = delete;

  void wake() override;
  bool rest(Duration interval) override;

 private:
  bool await_run(Duration interval);

  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_woken_ = false;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace dynakv
