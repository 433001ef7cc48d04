#include "dynakv/protocol/storage/reap_candidates.h"

#include <algorithm>

namespace dynakv {
namespace {

/// Of the two nodes and the allocation of a key.
constexpr std::size_t kCandidateBytes = 160;

}  // namespace

void ReapCandidates::begin(Slot slot) {
  discard(slot);
  lists_.try_emplace(slot);
}

void ReapCandidates::complete(Slot slot, std::int64_t horizon) {
  List& list = lists_.at(slot);
  list.is_complete = true;
  lower_horizon(list, horizon);
}

void ReapCandidates::discard(Slot slot) {
  const auto at = lists_.find(slot);
  if (at == lists_.end()) return;
  for (const auto& [key, due] : at->second.by_key) bytes_ -= kCandidateBytes + key.size();
  if (longest_ == &at->second) longest_ = nullptr;
  lists_.erase(at);
}

void ReapCandidates::note(Slot slot, BytesView store_key, std::int64_t due) {
  const auto at = lists_.find(slot);
  if (at == lists_.end()) return;
  List& list = at->second;
  if (const auto known = list.by_key.find(store_key); known != list.by_key.end()) {
    if (known->second == due) return;
    erase(list, store_key);
  }
  if (due >= list.horizon) {
    list.has_unlisted = true;
    return;
  }
  list.by_time.emplace(due, list.by_key.emplace(store_key, due).first->first);
  bytes_ += kCandidateBytes + store_key.size();
  while (true) {
    if (longest_ == nullptr || list.by_key.size() > longest_->by_key.size()) longest_ = &list;
    if (bytes_ <= bytes_max_) return;
    evict(*longest_);
  }
}

void ReapCandidates::evict(List& list) {
  const auto [due, key] = *list.by_time.begin();
  if (due > 0) return lower_horizon(list, list.by_time.rbegin()->first);
  list.lacks_tombstones = list.has_unlisted = true;
  erase(list, key);
}

void ReapCandidates::erase(Slot slot, BytesView store_key) {
  if (const auto at = lists_.find(slot); at != lists_.end()) erase(at->second, store_key);
}

void ReapCandidates::erase(List& list, BytesView store_key) {
  const auto at = list.by_key.find(store_key);
  if (at == list.by_key.end()) return;
  bytes_ -= kCandidateBytes + store_key.size();
  list.by_time.erase({at->second, store_key});
  list.by_key.erase(at);
}

void ReapCandidates::lower_horizon(List& list, std::int64_t horizon) {
  list.horizon = std::min(list.horizon, horizon);
  while (!list.by_time.empty() && list.by_time.rbegin()->first >= horizon) {
    list.has_unlisted = true;
    erase(list, list.by_time.rbegin()->second);
  }
}

bool ReapCandidates::covers(Slot slot, std::int64_t time) const {
  const auto at = lists_.find(slot);
  return at != lists_.end() && at->second.is_complete && time >= 0 && time < at->second.horizon;
}

std::vector<Bytes> ReapCandidates::due_at(Slot slot, std::int64_t time) const {
  std::vector<Bytes> keys;
  for (const auto& [due, key] : lists_.at(slot).by_time) {
    if (due > time) break;
    keys.emplace_back(key);
  }
  return keys;
}

std::int64_t ReapCandidates::first_due(Slot slot) const {
  const List& list = lists_.at(slot);
  if (list.lacks_tombstones) return 0;
  return list.by_time.empty() ? list.horizon : list.by_time.begin()->first;
}

bool ReapCandidates::has_any(Slot slot) const {
  const List& list = lists_.at(slot);
  return list.has_unlisted || !list.by_key.empty();
}

}  // namespace dynakv
