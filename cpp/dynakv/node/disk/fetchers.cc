#include "dynakv/node/disk/fetchers.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dynakv {

Fetchers::Fetchers(int thread_count, FetchAll fetch, std::function<void()> notify)
    : fetch_(std::move(fetch)),
      notify_(std::move(notify)),
      fetchers_(static_cast<std::size_t>(thread_count)) {
  for (Fetcher& fetcher : fetchers_) {
    fetcher.helper = std::make_unique<Helper>(
        "dynakv fetch", [this, &fetcher] { return work(fetcher); }, notify_);
  }
}

Fetchers::~Fetchers() {
  const std::lock_guard lock(mutex_);
  waiting_.clear();
}

void Fetchers::add(StepRunner::Fetch wish) {
  const std::lock_guard lock(mutex_);
  waiting_.push_back(std::move(wish));
}

Status Fetchers::advance() {
  for (Fetcher& fetcher : fetchers_) {
    Helper& helper = *fetcher.helper;
    if (const auto result = helper.take_result(); result && !*result) return *result;
    if (!helper.is_busy() && take_batch(fetcher)) helper.request();
  }
  return {};
}

std::vector<std::uint64_t> Fetchers::take_ended() {
  const std::lock_guard lock(mutex_);
  return std::exchange(ended_, {});
}

bool Fetchers::take_batch(Fetcher& fetcher) {
  fetcher.wishes.clear();
  fetcher.keys.clear();
  const std::lock_guard lock(mutex_);
  const auto has_room = [&](std::size_t count) {
    return count < kFetchBatchCount && count * usual_bytes_ < kFetchBatchBytes;
  };
  for (; !waiting_.empty() && has_room(fetcher.keys.size()); waiting_.pop_front()) {
    fetcher.wishes.push_back(waiting_.front().id);
    std::ranges::move(waiting_.front().keys, std::back_inserter(fetcher.keys));
  }
  return !fetcher.wishes.empty();
}

Status Fetchers::work(Fetcher& fetcher) {
  for (;;) {
    const std::size_t bytes = fetch_(fetcher.keys);
    {
      const std::lock_guard lock(mutex_);
      usual_bytes_ = bytes / std::max<std::size_t>(1, fetcher.keys.size());
      ended_.insert(ended_.end(), fetcher.wishes.begin(), fetcher.wishes.end());
    }
    if (!take_batch(fetcher)) return {};  // the helper notifies
    notify_();
  }
}

}  // namespace dynakv
