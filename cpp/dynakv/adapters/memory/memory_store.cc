#include "dynakv/adapters/memory/memory_store.h"

#include <iterator>
#include <utility>

namespace dynakv {
namespace {

std::size_t index_of(Space space) { return static_cast<std::size_t>(space); }

}  // namespace

Result<std::optional<Bytes>> MemoryStore::get(Space space, BytesView key) {
  if (const PendingChange* change = pending_.find(space, key)) return change->record();
  const Bytes* record = of(space).find(key);
  return record != nullptr ? std::optional(*record) : std::nullopt;
}

void MemoryStore::put(Space space, BytesView key, BytesView value) {
  pending_.put(space, key, value);
}

void MemoryStore::erase(Space space, BytesView key) { pending_.erase(space, key); }

Result<ScanResult> MemoryStore::scan(Space space, BytesView first, BytesView last,
                                     ScanLimit limit) {
  ChangeRange changes = pending_.range(space, first, last);
  const Records& records = written(space);
  auto record = records.lower_bound(first);
  ScanResult found(limit);
  while (!found.has_more()) {
    const bool has_record = record != records.end() && (last.empty() || record->first < last);
    if (changes.empty() && !has_record) break;
    if (!changes.empty() && (!has_record || changes.front().key <= record->first)) {
      const PendingChange& change = changes.front();
      if (has_record && change.key == record->first) ++record;  // hidden by the change
      if (!change.is_erased) found.add(change.key, change.value);
      changes.pop_front();
    } else {
      found.add(record->first, record->second);
      ++record;
    }
  }
  return found;
}

Result<ScanResult> MemoryStore::scan_backward(BytesView first, BytesView last, ScanLimit limit) {
  ChangeRange changes = pending_.range(Space::objects, first, last);
  const Records& records = written(Space::objects);
  auto record = std::make_reverse_iterator(records.lower_bound(last));
  ScanResult found(limit);
  while (!found.has_more()) {
    const bool has_record = record != records.rend() && record->first >= first;
    if (changes.empty() && !has_record) break;
    if (!changes.empty() && (!has_record || changes.back().key >= record->first)) {
      const PendingChange& change = changes.back();
      if (has_record && change.key == record->first) ++record;  // hidden by the change
      if (!change.is_erased) found.add(change.key, change.value);
      changes.pop_back();
    } else {
      found.add(record->first, record->second);
      ++record;
    }
  }
  return found;
}

bool MemoryStore::has_pending() const { return !pending_.is_empty(); }

std::size_t MemoryStore::pending_bytes() const {
  std::size_t bytes = 0;
  for (const Space space : kSpaces) {
    for (const PendingChange& change : pending_.all(space)) {
      bytes += change.key.size() + change.value.size();
    }
  }
  return bytes;
}

Status MemoryStore::write_step() {
  if (condition_ == StoreCondition::failed) return fail(ErrorCode::storage, "the store has failed");
  for (const Space space : kSpaces) {
    for (const PendingChange& change : pending_.all(space)) of(space).apply(change);
  }
  pending_.clear();
  return {};
}

Status MemoryStore::sync() {
  if (condition_ == StoreCondition::failed) return fail(ErrorCode::storage, "the store has failed");
  return {};
}

void MemoryStore::drop_pending() { pending_.clear(); }

MemoryStore::Batch MemoryStore::write_undoable_step() {
  Batch batch;
  for (const Space space : kSpaces) {
    for (const PendingChange& change : pending_.all(space)) {
      batch[index_of(space)].emplace(change.key, change.record());
    }
  }
  pending_.clear();
  exchange(batch);
  return batch;
}

void MemoryStore::exchange(Batch& batch) {
  for (const Space space : kSpaces) {
    for (auto& [key, value] : batch[index_of(space)])
      value = of(space).exchange(key, std::move(value));
  }
}

}  // namespace dynakv
