#include "dynakv/protocol/core/availability.h"

#include <algorithm>
#include <set>
#include <string>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv {

Availability::Availability(const ClusterView& view, const NodeId& self, bool is_disk_hung)
    : view_(view), self_(self) {
  if (is_disk_hung) return;
  for (const Member& member : view.layout().members) {
    if (member.id == self || view.is_usable(member.id)) ++reachable_count_;
  }
}

bool Availability::serves(BytesView bucket, bool is_local) const {
  if (reaches_all() || reachable_count_ == 0) return reaches_all();
  const BucketProperties& properties = view_.layout().properties_of(bucket);
  const int n = properties.n;
  if (properties.is_single_partition) {
    return strong::Voters(view_, bucket, strong::slot_of_database(bucket))
        .can_reach_quorum(view_, self_);
  }
  if (properties.is_strong()) return reachable_count_ > n / 2;
  if (!is_local)
    return reachable_count_ >= std::min(properties.r.count_of(n), properties.w.count_of(n));
  std::set<std::string> datacenters;
  for (const Member& member : view_.layout().members)
    datacenters.insert(datacenter_of(member.zone));
  return reachable_count_ > n / std::ssize(datacenters) / 2;
}

bool Availability::serves_any(bool is_local) const {
  return std::ranges::any_of(view_.layout().buckets, [&](const auto& bucket) {
    return serves(bucket.first, false) || (is_local && serves(bucket.first, true));
  });
}

}  // namespace dynakv
