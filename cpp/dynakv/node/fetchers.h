// Threads that fetch objects from the disk for a node's loop, so that the loop can go on.
//
// Threads: all calls belong to one thread; the work is done on others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "dynakv/node/helper.h"
#include "dynakv/protocol/step_runner.h"

namespace dynakv {

/// Threads of a node. More would gain little: most disks are busy then.
inline constexpr int kFetcherCount = 4;

class Fetchers {
 public:
  /// `fetch` is called on all of them at a time. `notify` is called on one when it has ended
  /// something after a take_ended().
  Fetchers(int thread_count, std::function<void(BytesView)> fetch, std::function<void()> notify);
  /// Waits for what has begun, and drops the rest.
  ~Fetchers();

  void add(StepRunner::Fetch wish);
  /// Wakes as many threads as there is work for. REQUIRES: is called after add(), and after each
  /// `notify`. Errors: a thread has failed.
  Status advance();
  /// StepRunner::Fetch::id of what was fetched since the last call.
  std::vector<std::uint64_t> take_ended();

 private:
  /// The threads share the objects of one wish.
  struct Wanted {
    std::uint64_t wish = 0;
    Bytes key;
  };

  Status work();

  const std::function<void(BytesView)> fetch_;
  const std::function<void()> notify_;
  std::mutex mutex_;
  std::deque<Wanted> waiting_;
  /// How many objects each wish still waits for.
  std::map<std::uint64_t, std::size_t> missing_;
  std::vector<std::uint64_t> ended_;
  /// Last: they use the others.
  std::vector<std::unique_ptr<Helper>> helpers_;
};

}  // namespace dynakv
