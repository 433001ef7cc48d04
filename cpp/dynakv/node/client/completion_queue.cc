#include "dynakv/node/client/completion_queue.h"

#include <iterator>
#include <utility>

namespace dynakv {

void CompletionQueue::push(std::vector<std::shared_ptr<Batch>> finished) {
  if (finished.empty()) return;
  const std::lock_guard lock(mutex_);
  const bool was_empty = finished_.empty();
  finished_.insert(finished_.end(), std::make_move_iterator(finished.begin()),
                   std::make_move_iterator(finished.end()));
  if (was_empty) signal_.set();
}

std::vector<std::shared_ptr<Batch>> CompletionQueue::drain() {
  const std::lock_guard lock(mutex_);
  if (!finished_.empty()) signal_.clear();
  return std::exchange(finished_, {});
}

}  // namespace dynakv
