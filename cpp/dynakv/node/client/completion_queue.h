// Finished batches on their way to an event loop, with one descriptor that wakes it once for all of
// them.
//
// Threads: any.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "dynakv/adapters/system/os.h"
#include "dynakv/node/client/client.h"

namespace dynakv {

/// Its constructor throws std::system_error when the system gives no descriptor.
class CompletionQueue {
 public:
  /// Readable while drain() would return something.
  int descriptor() const { return signal_.descriptor(); }

  void push(std::vector<std::shared_ptr<Batch>> finished);
  std::vector<std::shared_ptr<Batch>> drain();

 private:
  std::mutex mutex_;
  std::vector<std::shared_ptr<Batch>> finished_;
  os::WakeSignal signal_;
};

}  // namespace dynakv
