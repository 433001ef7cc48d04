#include "dynakv/adapters/memory/memory_records.h"

#include <utility>

#include "dynakv/base/hash.h"

namespace dynakv {
namespace {

/// The next version of an object is often a little larger: another writer has its place in the
/// context.
[[gnu::noinline]] Bytes copy_with_room(BytesView value) {
  constexpr std::size_t kRoomBytes = 24;
  Bytes copy;
  copy.reserve(value.size() + kRoomBytes);
  copy.append(value);
  return copy;
}

}  // namespace

MemoryRecords::MemoryRecords(const MemoryRecords& other) : map_(other.map_), bytes_(other.bytes_) {
  for (auto at = map_.begin(); at != map_.end(); ++at) index_.insert(hash64(at->first), at);
}

void MemoryRecords::swap(MemoryRecords& other) noexcept {
  map_.swap(other.map_);  // its iterators go with it
  std::swap(index_, other.index_);
  std::swap(bytes_, other.bytes_);
}

const MemoryRecords::Map::iterator* MemoryRecords::search(BytesView key, std::uint64_t hash) const {
  return index_.find(hash, [key](Map::iterator at) { return at->first == key; });
}

const Bytes* MemoryRecords::find(BytesView key) const {
  const Map::iterator* found = search(key, hash64(key));
  return found != nullptr ? &(*found)->second : nullptr;
}

[[gnu::noinline]] void MemoryRecords::add(BytesView key, std::uint64_t hash, Bytes value) {
  bytes_ += key.size() + value.size();
  index_.insert(hash, map_.emplace(key, std::move(value)).first);
}

[[gnu::flatten]] void MemoryRecords::apply(const PendingChange& change) {
  const auto& [key, value, is_erased, hash] = change;
  if (is_erased) return void(exchange(key, std::nullopt));
  const Map::iterator* found = search(key, hash);
  if (found == nullptr) return add(key, hash, copy_with_room(value));
  Bytes& stored = (*found)->second;
  bytes_ += value.size() - stored.size();
  if (stored.capacity() / 2 <= value.size() && value.size() <= stored.capacity()) {
    overwrite(stored, value);
  } else {
    copy_with_room(value).swap(stored);  // an assignment would keep, or take, too much memory
  }
}

[[gnu::noinline]] std::optional<Bytes> MemoryRecords::exchange(BytesView key,
                                                               std::optional<Bytes> value) {
  const std::uint64_t hash = hash64(key);
  const Map::iterator* found = search(key, hash);
  if (found == nullptr) {
    if (value) add(key, hash, std::move(*value));
    return std::nullopt;
  }
  const Map::iterator record = *found;
  if (value) {
    bytes_ += value->size() - record->second.size();
    record->second.swap(*value);
    return value;
  }
  bytes_ -= key.size() + record->second.size();
  index_.erase(hash, record);
  return std::move(map_.extract(record).mapped());
}

}  // namespace dynakv
