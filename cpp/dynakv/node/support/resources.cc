#include "dynakv/node/support/resources.h"

#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace dynakv {

Status check_threads(int count) {
  std::mutex mutex;
  std::condition_variable changed;
  bool may_end = false;
  std::vector<std::thread> threads;
  Status result;
  try {
    threads.reserve(static_cast<std::size_t>(count));
    for (int i = 0; i < count; ++i) {
      threads.emplace_back([&] {
        std::unique_lock lock(mutex);
        changed.wait(lock, [&] { return may_end; });
      });
    }
  } catch (const std::exception& thrown) {
    result = fail(missing_resource(thrown));
  }
  {
    const std::lock_guard lock(mutex);
    may_end = true;
  }
  changed.notify_all();
  for (std::thread& thread : threads) thread.join();
  return result;
}

Error missing_resource(const std::exception& thrown) {
  return {ErrorCode::overloaded,
          std::string("the process cannot allocate more threads, memory or open files (") +
              thrown.what() +
              "); release unused resources, or raise the limit: ulimit -u, -v and -n, or the "
              "container's pids.max and memory.max"};
}

}  // namespace dynakv
