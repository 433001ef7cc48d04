#include "dynakv/adapters/rocksdb/reads/rocksdb_empty_ranges.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dynakv {

void RocksDbEmptyRanges::add(BytesView first, BytesView last) {
  const std::lock_guard lock(mutex_);
  insert(Bytes(first), {Bytes(last), ++use_count_});
}

void RocksDbEmptyRanges::note_written(std::span<const PendingChange> changes) {
  const std::lock_guard lock(mutex_);
  for (const PendingChange& change : changes) {
    if (ranges_.empty()) return;
    if (change.is_erased) {
      note_erase(change.key);
    } else {
      note_put(change.key);
    }
  }
}

std::optional<Bytes> RocksDbEmptyRanges::end_of_range_at(BytesView key) {
  const std::lock_guard lock(mutex_);
  const auto at = last_from(key);
  if (at == ranges_.end() || at->second.end <= key) return std::nullopt;
  note_use(at->second);
  return at->second.end;
}

std::optional<Bytes> RocksDbEmptyRanges::start_of_range_before(BytesView key) {
  const std::lock_guard lock(mutex_);
  auto at = ranges_.lower_bound(key);
  if (at == ranges_.begin() || (--at)->second.end < key) return std::nullopt;
  note_use(at->second);
  return at->first;
}

void RocksDbEmptyRanges::insert(Bytes first, Range range) {
  if (first >= range.end) return;
  auto at = last_from(first);
  if (at == ranges_.end() || at->second.end < first) at = ranges_.upper_bound(first);
  while (at != ranges_.end() && at->first <= range.end) {
    first = std::min(first, at->first);
    range.end = std::max(range.end, at->second.end);
    range.used_at = std::max(range.used_at, at->second.used_at);
    range.splits_left = std::max(range.splits_left, at->second.splits_left);
    at = ranges_.erase(at);
  }
  ranges_.emplace_hint(at, std::move(first), std::move(range));
  if (ranges_.size() <= kCountMax) return;
  ranges_.erase(
      std::ranges::min_element(ranges_, {}, [](const auto& each) { return each.second.used_at; }));
}

void RocksDbEmptyRanges::note_put(BytesView key) {
  const auto at = last_from(key);
  if (at == ranges_.end() || at->second.end <= key) return;
  Bytes first = at->first;
  Range above = std::move(at->second);
  ranges_.erase(at);
  if (above.splits_left-- == 0) return;
  insert(std::move(first), {Bytes(key), above.used_at, above.splits_left});
  insert(Bytes(key) + '\0', std::move(above));
}

void RocksDbEmptyRanges::note_erase(BytesView key) {
  Bytes behind = Bytes(key) + '\0';
  const auto at = last_from(behind);
  const bool touches_range = at != ranges_.end() && at->second.end >= key;
  if (touches_range) insert(Bytes(key), {std::move(behind), 0, 0});
}

RocksDbEmptyRanges::Ranges::iterator RocksDbEmptyRanges::last_from(BytesView key) {
  const auto behind = ranges_.upper_bound(key);
  return behind == ranges_.begin() ? ranges_.end() : std::prev(behind);
}

void RocksDbEmptyRanges::note_use(Range& range) {
  range.used_at = ++use_count_;
  range.splits_left = kSplitsMax;
}

}  // namespace dynakv
