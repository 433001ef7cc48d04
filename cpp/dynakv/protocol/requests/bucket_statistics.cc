#include "dynakv/protocol/requests/bucket_statistics.h"

#include <algorithm>
#include <map>
#include <utility>

#include "dynakv/protocol/messages/admin/status_messages.h"

namespace dynakv {
namespace {

constexpr std::uint8_t kCountedElsewhere = 0xff;

/// For each slot: this node's position among the owners if it counts the slot.
std::vector<std::uint8_t> counting_positions(const ClusterView& view, const NodeId& self,
                                             const std::vector<NodeId>& skipped) {
  const Ring& ring = view.ring();
  std::vector<bool> is_skipped(ring.member_count());
  for (const NodeId& node : skipped) {
    if (const auto member = ring.index_of(node)) is_skipped[*member] = true;
  }
  std::vector<std::uint8_t> positions(kSlotCount, kCountedElsewhere);
  const auto own = ring.index_of(self);
  const int n = view.layout().copies_max();
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto owners = ring.owners(static_cast<Slot>(slot), n);
    const auto first = std::ranges::find_if(owners, [&](auto owner) { return !is_skipped[owner]; });
    if (first == owners.end() || *first != own) continue;
    positions[slot] = static_cast<std::uint8_t>(first - owners.begin());
  }
  return positions;
}

}  // namespace

BucketReport report_buckets(const BucketCensus& census, const ClusterView& view,
                            const Identity& identity, const SlotSet& partial,
                            const StatusRequest& request) {
  BucketReport report;
  report.slots_by_position.resize(kReplicasMax);
  std::vector<std::uint8_t> positions = counting_positions(view, identity.id(), request.skipped);
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    if (positions[slot] == kCountedElsewhere) continue;
    if (partial[slot] || !identity.copy_counts(static_cast<Slot>(slot))) {
      positions[slot] = kCountedElsewhere;
      ++report.slots_missing;
    } else {
      ++report.slots_by_position[positions[slot]];
    }
  }
  const BucketCensus::Buckets& all = census.buckets();
  std::map<BytesView, BucketCounts> sums;
  for (auto at = all.lower_bound(request.bucket); at != all.end(); ++at) {
    if (!at->first.starts_with(request.bucket)) break;
    const BytesView name = bucket_of_keyspace(at->first);
    if (!request.bucket.empty() && name != request.bucket) continue;
    const int n = view.layout().properties_of(name).n;
    BucketCounts& counts = sums[name];
    for (const std::uint16_t slot : at->second.slots) {
      if (positions[slot] < n) counts += census.counts_in(at->second, static_cast<Slot>(slot));
    }
  }
  for (const auto& [name, counts] : sums) report.buckets.push_back({Bytes(name), counts});
  return report;
}

std::vector<CountedBucket> top_buckets(const BucketCensus& census, std::size_t count) {
  std::map<BytesView, BucketCounts> all;
  for (const auto& [keyspace, bucket] : census.buckets()) {
    all[bucket_of_keyspace(keyspace)] += bucket.counts;
  }
  std::map<BytesView, BucketCounts> chosen;
  for (const auto measure : {&BucketCounts::bytes, &BucketCounts::keys_with_siblings}) {
    std::vector<const std::pair<const BytesView, BucketCounts>*> ranked;
    for (const auto& bucket : all) {
      if (bucket.second.*measure != 0) ranked.push_back(&bucket);
    }
    const auto end = ranked.begin() + static_cast<std::ptrdiff_t>(std::min(count, ranked.size()));
    std::partial_sort(ranked.begin(), end, ranked.end(), [&](const auto* a, const auto* b) {
      return std::pair(b->second.*measure, a->first) < std::pair(a->second.*measure, b->first);
    });
    for (auto at = ranked.begin(); at != end; ++at) chosen.insert(**at);
  }
  std::vector<CountedBucket> top;
  top.reserve(chosen.size());
  for (const auto& [name, counts] : chosen) top.push_back({Bytes(name), counts});
  return top;
}

}  // namespace dynakv
