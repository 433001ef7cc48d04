// Threads that fetch objects from the disk for a node's loop, so that the loop can go on.
//
// Wishes that wait are fetched together, so that the disk has all their reads at a time. None waits
// for others to come, nor for a thread while one is free.
//
// Threads: all calls belong to one thread; the work is done on others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "dynakv/node/support/helper.h"
#include "dynakv/protocol/core/step_runner.h"

namespace dynakv {

/// Threads of a node. More would gain little: most disks are busy then.
inline constexpr int kFetcherCount = 4;
/// A thread takes no further wish once it has so many objects: each waits for all the others.
inline constexpr std::size_t kFetchBatchCount = 32;
/// Nor once they have so many bytes, if they are like the last ones. Large objects would push each
/// other out of the store's cache before the loop hears of them.
inline constexpr std::size_t kFetchBatchBytes = 1u << 20;

class Fetchers {
 public:
  /// See DurableStore::fetch().
  using FetchAll = std::function<std::size_t(std::span<const Bytes> object_keys)>;

  /// `fetch` is called on all of them at a time. `notify` is called on one when it has ended
  /// something after a take_ended().
  Fetchers(int thread_count, FetchAll fetch, std::function<void()> notify);
  /// Waits for what has begun, and drops the rest.
  ~Fetchers();

  void add(StepRunner::Fetch wish);
  /// Wakes as many threads as there is work for. REQUIRES: is called after add(), and after each
  /// `notify`. Errors: a thread has failed.
  Status advance();
  /// StepRunner::Fetch::id of what was fetched since the last call.
  std::vector<std::uint64_t> take_ended();

 private:
  /// A thread, and what it fetches next. That is the thread's own while it is busy.
  struct Fetcher {
    std::vector<std::uint64_t> wishes;
    std::vector<Bytes> keys;
    std::unique_ptr<Helper> helper;
  };

  /// False when nothing waits.
  bool take_batch(Fetcher& fetcher);
  Status work(Fetcher& fetcher);

  const FetchAll fetch_;
  const std::function<void()> notify_;
  std::mutex mutex_;
  std::deque<StepRunner::Fetch> waiting_;
  std::vector<std::uint64_t> ended_;
  /// Of an object of the last batch, on average.
  std::size_t usual_bytes_ = 0;
  /// Last: they use the others.
  std::vector<Fetcher> fetchers_;
};

}  // namespace dynakv
