#include "dynakv/adapters/rocksdb_fetched.h"

#include <utility>

namespace dynakv {
namespace {

/// What an entry takes beside its key and its object.
constexpr std::size_t kFetchedOverheadBytes = 160;

}  // namespace

RocksDbFetched::Ticket RocksDbFetched::begin(BytesView key) {
  const std::lock_guard lock(mutex_);
  const auto [at, is_new] = entries_.try_emplace(key);
  if (is_new) at->second.ticket = Ticket{++ticket_count_};
  return at->second.ticket;
}

void RocksDbFetched::keep(BytesView key, Ticket ticket, Bytes object) {
  const std::size_t bytes = kFetchedOverheadBytes + key.size() + object.size();
  const std::lock_guard lock(mutex_);
  const auto at = entries_.find(key);
  if (at == entries_.end() || at->second.ticket != ticket || at->second.object) return;
  if (bytes_ + bytes > bytes_max_) {
    // Most are left over: whoever waited for them has gone, or had them in memory by then.
    std::erase_if(entries_, [](const auto& each) { return each.second.object.has_value(); });
    bytes_ = 0;
  }
  at->second = {ticket, std::move(object), bytes};
  bytes_ += bytes;
}

void RocksDbFetched::give_up(BytesView key, Ticket ticket) {
  const std::lock_guard lock(mutex_);
  const auto at = entries_.find(key);
  if (at != entries_.end() && at->second.ticket == ticket) erase(at);
}

void RocksDbFetched::note_written(std::span<const PendingChange> changes) {
  const std::lock_guard lock(mutex_);
  if (entries_.empty()) return;
  for (const PendingChange& change : changes) {
    if (const auto at = entries_.find(BytesView(change.key)); at != entries_.end()) erase(at);
  }
}

std::optional<Bytes> RocksDbFetched::take(BytesView key) {
  const std::lock_guard lock(mutex_);
  if (bytes_ == 0) return std::nullopt;
  const auto at = entries_.find(key);
  if (at == entries_.end() || !at->second.object) return std::nullopt;
  std::optional<Bytes> object = std::move(at->second.object);
  erase(at);
  return object;
}

void RocksDbFetched::erase(Entries::iterator at) {
  bytes_ -= at->second.bytes;
  entries_.erase(at);
}

}  // namespace dynakv
