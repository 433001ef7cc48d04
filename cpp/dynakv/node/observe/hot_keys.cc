#include "dynakv/node/observe/hot_keys.h"

#include <algorithm>
#include <functional>
#include <iterator>

#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/object/item_key.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/get_request.h"
#include "dynakv/protocol/messages/item_range_messages.h"

namespace dynakv {
namespace {

constexpr Duration kHotKeyWindow = seconds(5);
constexpr std::size_t kSamplesPerStride = 128;
constexpr std::int64_t kSampleStrideMax = 256;

}  // namespace

void HotKeys::note_message(Instant now, Body& body) {
  if (const auto* batch = get_if<MultiGet>(&body)) {
    for (const SingleGet& get : batch->gets) {
      if (samples()) add(now, batch->terms.head.bucket, get.key);
    }
    return;
  }
  const auto* range = get_if<ItemRangeRequest>(&body);
  const RequestHead* head = range != nullptr ? &range->head : data_head_of(body);
  if (head != nullptr && !head->forwarded && !head->key.empty() && samples()) {
    add(now, head->bucket, head->key);
  }
}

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

void HotKeys::add(Instant now, BytesView keyspace, BytesView key) {
  follow(now);
  if (is_item_keyspace(keyspace)) key = split_item_key(key).partition_key;
  const BytesView bucket = bucket_of_keyspace(keyspace).substr(0, kBucketNameBytesMax);
  current_[{Bytes(bucket), Bytes(key.substr(0, kHotKeyBytesMax))}] += stride_;
  if (current_.size() > kHotKeyCountMax) {
    for (auto at = current_.begin(); at != current_.end();) {
      at->second -= stride_;
      at = at->second <= 0 ? current_.erase(at) : std::next(at);
    }
  }
  if (++sample_count_ % kSamplesPerStride == 0) stride_ = std::min(stride_ * 2, kSampleStrideMax);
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
  std::ranges::stable_sort(keys, std::greater(), &HotKey::requests_per_minute);
  return keys;
}

}  // namespace dynakv
