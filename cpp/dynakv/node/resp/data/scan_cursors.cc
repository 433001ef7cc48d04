#include "dynakv/node/resp/data/scan_cursors.h"

#include <utility>

#include "dynakv/base/hash.h"

namespace dynakv::resp {

std::uint64_t ScanCursors::add(Bytes position) {
  constexpr std::size_t kEntryBytes = 96;
  if (position.empty()) return 0;
  std::uint64_t cursor = hash64(position) >> 11 | 1U;
  while (positions_.contains(cursor) && find(cursor) != position) cursor += 2;
  bytes_ += kEntryBytes + position.size();
  Position& added = positions_[cursor];
  added = {std::move(position), added.use_count + 1};
  order_.push_back(cursor);
  for (; bytes_ > kCursorBytesMax; order_.pop_front()) {
    const auto oldest = positions_.find(order_.front());
    bytes_ -= kEntryBytes + oldest->second.key.size();
    if (--oldest->second.use_count == 0) positions_.erase(oldest);
  }
  return cursor;
}

BytesView ScanCursors::find(std::uint64_t cursor) const {
  const auto at = positions_.find(cursor);
  return at != positions_.end() ? BytesView(at->second.key) : BytesView();
}

}  // namespace dynakv::resp
