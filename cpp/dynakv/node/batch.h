// What a Batch is made of, for the client's thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <vector>

#include "dynakv/node/client.h"

namespace dynakv {

class ClientLoop;

/// Until `done`, the results belong to the client's thread; then to the thread that holds the
/// batch.
struct Batch::Parts {
  Parts(std::vector<Operation> what, std::uint64_t batch_tag, bool is_tagged)
      : operations(std::move(what)),
        results(operations.size()),
        waiting(operations.size()),
        operation_count(operations.size()),
        tag(batch_tag),
        tagged(is_tagged) {}

  /// The client's thread takes or copies them when it starts them.
  std::vector<Operation> operations;
  std::vector<Reply> results;
  /// Of the first operation, once they are started; those of the others follow.
  std::uint64_t first_id = 0;
  std::size_t waiting;
  const std::size_t operation_count;
  const std::uint64_t tag;
  const bool tagged;
  /// Set before the submission; gone when the client is.
  std::weak_ptr<ClientLoop> client;

  /// The batch itself, from its submission until finish(): nobody else need keep it.
  std::shared_ptr<Batch> self;

  std::atomic<bool> done{false};
  mutable std::mutex mutex;
  mutable std::condition_variable changed;

  /// Returns the batch. These parts may end with it.
  std::shared_ptr<Batch> finish() {
    {
      const std::lock_guard lock(mutex);
      done.store(true, std::memory_order_release);
    }
    changed.notify_all();
    return std::move(self);
  }
};

}  // namespace dynakv
