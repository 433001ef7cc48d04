#include "dynakv/protocol/strong/replica/counted_ranges.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "dynakv/base/check.h"

namespace dynakv::strong {
namespace {

/// Of a map's node and the allocations of two keys.
constexpr std::size_t kCountedRangeBytes = 144;

}  // namespace

CountedRanges::Iterator CountedRanges::containing(BytesView key) {
  const auto at = first_from(key, false);
  return at != end() && at->first <= key ? at : end();
}

bool CountedRanges::has_bound(BytesView key) {
  const auto at = next(ranges_.upper_bound(key), true);
  return at != end() && (at->first == key || at->second.last == key);
}

CountedRanges::Iterator CountedRanges::first_from(BytesView bound, bool is_reversed) {
  const auto after = ranges_.lower_bound(bound);
  const auto before = next(after, true);
  return is_reversed || (before != end() && before->second.last > bound) ? before : after;
}

CountedRanges::Iterator CountedRanges::next(Iterator range, bool is_reversed) {
  if (!is_reversed) return std::next(range);
  return range == ranges_.begin() ? end() : std::prev(range);
}

void CountedRanges::add(Bytes first, Extent extent, std::size_t count_max) {
  if (first >= extent.last) return;
  auto at = first_from(first, true);
  if (at == end() || at->second.last < first) at = ranges_.lower_bound(first);
  while (at != end() && at->first <= extent.last) {
    const std::size_t count = extent.count + at->second.count;
    DYNAKV_CHECK(count == 0 || at->first == extent.last || at->second.last == first);
    if (count > count_max) {
      ++at;
      continue;
    }
    first = std::min(first, at->first);
    extent = {std::max(extent.last, at->second.last), count};
    at = erase(at);
  }
  if (bytes_ > bytes_max_) clear();
  bytes_ += kCountedRangeBytes + first.size() + extent.last.size();
  ranges_.emplace(std::move(first), std::move(extent));
}

CountedRanges::Iterator CountedRanges::erase(Iterator range) {
  bytes_ -= kCountedRangeBytes + range->first.size() + range->second.last.size();
  return ranges_.erase(range);
}

void CountedRanges::clear() {
  ranges_.clear();
  bytes_ = 0;
}

}  // namespace dynakv::strong
