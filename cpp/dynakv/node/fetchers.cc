#include "dynakv/node/fetchers.h"

#include <utility>

namespace dynakv {

Fetchers::Fetchers(int thread_count, std::function<void(BytesView)> fetch,
                   std::function<void()> notify)
    : fetch_(std::move(fetch)), notify_(std::move(notify)) {
  for (int i = 0; i < thread_count; ++i) {
    helpers_.push_back(std::make_unique<Helper>(
        "dynakv fetch", [this] { return work(); }, notify_));
  }
}

Fetchers::~Fetchers() {
  const std::lock_guard lock(mutex_);
  waiting_.clear();
}

void Fetchers::add(StepRunner::Fetch wish) {
  const std::lock_guard lock(mutex_);
  missing_.emplace(wish.id, wish.keys.size());
  for (Bytes& key : wish.keys) waiting_.push_back({wish.id, std::move(key)});
}

Status Fetchers::advance() {
  std::size_t waiting = 0;
  {
    const std::lock_guard lock(mutex_);
    waiting = waiting_.size();
  }
  for (const auto& helper : helpers_) {
    if (const auto result = helper->take_result(); result && !*result) return *result;
    if (helper->is_busy() || waiting == 0) continue;
    helper->request();
    --waiting;
  }
  return {};
}

std::vector<std::uint64_t> Fetchers::take_ended() {
  const std::lock_guard lock(mutex_);
  return std::exchange(ended_, {});
}

Status Fetchers::work() {
  std::unique_lock lock(mutex_);
  while (!waiting_.empty()) {
    const Wanted next = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    fetch_(next.key);
    lock.lock();
    if (--missing_.at(next.wish) > 0) continue;
    missing_.erase(next.wish);
    ended_.push_back(next.wish);
    if (ended_.size() == 1) notify_();
  }
  return {};
}

}  // namespace dynakv
