#include "dynakv/node/observe/hot_keys.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <ranges>

#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/object/item_key.h"

namespace dynakv {
namespace {

constexpr Duration kHotKeyWindow = seconds(5);
constexpr std::size_t kSamplesPerStride = 128;

}  // namespace

void HotKeys::follow(Instant now) {
  if (now - begun_at_ < kHotKeyWindow) return;
  const bool is_recent = now - begun_at_ < kHotKeyWindow * 2;
  previous_ = std::exchange(current_, {});
  if (!is_recent) previous_.clear();
  previous_begun_at_ = is_recent ? begun_at_ : now;
  begun_at_ = is_recent ? begun_at_ + kHotKeyWindow : now;
  stride_ = countdown_ = 1;
  sample_count_ = 0;
}

void HotKeys::add(Instant now, BytesView keyspace, BytesView key, std::int64_t units) {
  follow(now);
  if (is_item_keyspace(keyspace)) key = split_item_key(key).partition_key;
  const BytesView bucket = bucket_of_keyspace(keyspace).substr(0, kBucketNameBytesMax);
  current_[{Bytes(bucket), Bytes(key.substr(0, kHotKeyBytesMax))}] += std::max(stride_, units);
  if (current_.size() > kHotKeyCountMax) {
    const std::int64_t least = std::ranges::min(current_ | std::views::values);
    for (auto at = current_.begin(); at != current_.end();) {
      at->second -= std::max(stride_, least);
      at = at->second <= 0 ? current_.erase(at) : std::next(at);
    }
  }
  if (++sample_count_ % kSamplesPerStride == 0) stride_ = std::min(stride_ * 2, stride_max_);
  // A fixed interval could always meet the same key of a loop.
  countdown_ = random_.between(1, 2 * stride_ - 1);
}

std::vector<HotKey> HotKeys::report(Instant now) {
  follow(now);
  Counts counts = previous_;
  for (const auto& [name, count] : current_) counts[name] += count;
  const std::int64_t span_ms = std::max(now - previous_begun_at_, seconds(1)).milliseconds();
  std::vector<HotKey> keys;
  for (const auto& [name, count] : counts) {
    keys.push_back({name.first, name.second, static_cast<std::uint64_t>(count * 60'000 / span_ms)});
  }
  std::ranges::stable_sort(keys, std::greater(), &HotKey::per_minute);
  return keys;
}

}  // namespace dynakv
