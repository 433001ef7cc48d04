#include "dynakv/protocol/strong/replica/recent_changes.h"

#include <algorithm>
#include <queue>
#include <span>
#include <utility>

#include "dynakv/base/byte_io.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {
namespace {

/// Beside the bytes of names: their strings and allocations, and the nodes of lists and maps.
constexpr std::size_t kRecentNameBytes = 64;
constexpr std::size_t kGenerationBytes = 320;

}  // namespace

void RecentChanges::Generation::sort() {
  if (!std::exchange(is_sorted, true)) std::ranges::sort(names);
}

void RecentChanges::add(const KeyRef& key, const Effects& effects) {
  const bool is_large = effects.item_count >= options_.large_item_count;
  if (!is_large && chains_.empty()) return;
  PartitionName partition{Bytes(key.bucket), Bytes(key.key)};
  if (!is_large && !chains_.contains(partition)) return;
  const auto [at, is_new] = chains_.try_emplace(std::move(partition));
  Chain& chain = at->second;
  if (!is_new && effects.id <= chain.end()) return;
  if (is_new || (effects.base != chain.end() && !canary(StrongCanary::recent_changes_hide_gap))) {
    while (!chain.generations.empty()) drop_oldest(chain);
    chain.floor = effects.base;
  }
  std::size_t bytes = 0;
  if (chain.generations.empty() ||
      chain.generations.back()->names.size() >= options_.page_record_count) {
    chain.generations.push_back(generations_.insert(generations_.end(), Generation{&at->first}));
    bytes = kGenerationBytes + key.bucket.size() + key.key.size();
  }
  generations_.splice(generations_.end(), generations_, chain.generations.back());
  Generation& newest = generations_.back();
  // The effects of one proposal are in order.
  newest.is_sorted = newest.names.empty();
  for (ByteReader in(effects.encoded); in.ok() && !in.at_end(); in.string()) {
    bytes += kRecentNameBytes + newest.names.emplace_back(in.string()).size();
  }
  if (newest.names.size() >= options_.page_record_count) newest.sort();
  newest.end = effects.id;
  newest.bytes += bytes;
  for (bytes_ += bytes; bytes_ > options_.recent_name_bytes;) {
    const auto oldest = chains_.find(*generations_.front().partition);
    drop_oldest(oldest->second);
    if (oldest->second.generations.empty()) chains_.erase(oldest);
  }
}

void RecentChanges::drop_oldest(Chain& chain) {
  const auto oldest = chain.generations.front();
  chain.floor = oldest->end;
  bytes_ -= oldest->bytes;
  generations_.erase(oldest);
  chain.generations.pop_front();
}

bool RecentChanges::covers(const PartitionName& partition, Stamp since, Stamp applied) const {
  const auto at = chains_.find(partition);
  return at != chains_.end() &&
         (at->second.floor <= since || canary(StrongCanary::recent_changes_have_no_floor)) &&
         (at->second.end() >= applied || canary(StrongCanary::recent_changes_have_no_end));
}

std::vector<BytesView> RecentChanges::names(const PartitionName& partition, EffectsRun effects,
                                            BytesView first, std::size_t count_max) {
  using Rest = std::span<const Bytes>;
  const auto is_later = [](Rest a, Rest b) { return a.front() > b.front(); };
  std::priority_queue<Rest, std::vector<Rest>, decltype(is_later)> rests(is_later);
  for (const auto& generation : chains_.at(partition).generations) {
    if (generation->end <= effects.base) continue;
    generation->sort();
    const Rest all(generation->names);
    const Rest rest(std::lower_bound(all.begin(), all.end(), first), all.end());
    if (!rest.empty()) rests.push(rest);
    if (generation->end >= effects.end) break;
  }
  std::vector<BytesView> found;
  while (!rests.empty() && found.size() < count_max) {
    const Rest lowest = rests.top();
    rests.pop();
    if (found.empty() || found.back() != lowest.front()) found.emplace_back(lowest.front());
    const Rest rest(std::ranges::upper_bound(lowest, lowest.front()), lowest.end());
    if (!rest.empty()) rests.push(rest);
  }
  return found;
}

std::vector<PartitionName> RecentChanges::partitions(std::size_t count_max) const {
  std::vector<PartitionName> found;
  for (auto at = chains_.begin(); at != chains_.end() && found.size() < count_max; ++at) {
    found.push_back(at->first);
  }
  return found;
}

}  // namespace dynakv::strong
