#include "dynakv/adapters/rocksdb_pending.h"

#include <algorithm>

#include "dynakv/base/check.h"

namespace dynakv {
namespace {

/// A batch keeps its memory when it is cleared; one that held large values gives it back.
constexpr std::size_t kKeptBatchBytes = 1 << 20;

}  // namespace

BytesView RocksDbPending::copy_of(BytesView bytes) {
  auto* copy = static_cast<char*>(memory_.allocate(bytes.size(), 1));
  std::copy(bytes.begin(), bytes.end(), copy);
  return {copy, bytes.size()};
}

void RocksDbPending::set(Space space, BytesView key, std::optional<BytesView> value) {
  Changes& changes = spaces_[static_cast<std::size_t>(space)];
  const auto at = changes.lower_bound(key);
  if (at != changes.end() && at->first == key) {
    at->second = value;
  } else {
    changes.emplace_hint(at, copy_of(key), value);
  }
}

const std::optional<BytesView>* RocksDbPending::find(Space space, BytesView key) const {
  const Changes& changes = spaces_[static_cast<std::size_t>(space)];
  const auto at = changes.find(key);
  return at == changes.end() ? nullptr : &at->second;
}

RocksDbPending::Range RocksDbPending::range(Space space, BytesView first, BytesView last) const {
  const Changes& changes = spaces_[static_cast<std::size_t>(space)];
  return {changes.lower_bound(first), last.empty() ? changes.end() : changes.lower_bound(last)};
}

std::vector<BytesView> RocksDbPending::keys_in(Space space) const {
  const Changes& changes = spaces_[static_cast<std::size_t>(space)];
  std::vector<BytesView> keys;
  keys.reserve(changes.size());
  for (const auto& [key, value] : changes) keys.push_back(key);
  return keys;
}

bool RocksDbPending::is_empty() const {
  return std::all_of(spaces_.begin(), spaces_.end(), [](const auto& each) { return each.empty(); });
}

rocksdb::WriteBatch& RocksDbPending::make_batch(
    const std::vector<rocksdb::ColumnFamilyHandle*>& families) {
  batch_.Clear();
  for (std::size_t space = 0; space < spaces_.size(); ++space) {
    for (const auto& [key, value] : spaces_[space]) {
      const rocksdb::Status added =
          value ? batch_.Put(families[space], slice_of(key), slice_of(*value))
                : batch_.Delete(families[space], slice_of(key));
      DYNAKV_CHECK(added.ok());
    }
  }
  return batch_;
}

void RocksDbPending::clear() {
  if (batch_.GetDataSize() > kKeptBatchBytes) batch_ = rocksdb::WriteBatch();
  for (Changes& changes : spaces_) changes.clear();
  memory_.release();
}

}  // namespace dynakv
