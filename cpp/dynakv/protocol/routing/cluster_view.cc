#include "dynakv/protocol/routing/cluster_view.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"

namespace dynakv {

bool ClusterView::adopt(Layout layout, const RingSource& rings) {
  const bool is_moved = !layout_ || !has_same_places(*layout_, layout);
  if (is_moved) {
    ring_ = rings ? rings(layout) : std::make_shared<const Ring>(Ring::build(layout, ring_.get()));
  }
  digest_ = digest_of(layout);
  has_strong_buckets_ = layout.has_bucket_of_kind(ObjectKind::strong);
  layout_ = std::move(layout);
  is_near_.clear();
  if (!home_.empty() && ring_->has_datacenters()) {
    for (const Member& member : layout_->members) {
      is_near_.push_back(datacenter_of(member.zone) == home_);
    }
  }
  return is_moved;
}

void ClusterView::note_release(const Hello& hello) {
  const std::uint8_t version = decode_padding(hello.padding).wire_version;
  if (version != 0 && version < kWireVersion) {
    older_peers_[hello.sender] = version;
  } else if (older_peers_.erase(hello.sender) == 0) {
    return;
  }
  oldest_version_ = kWireVersion;
  for (const auto& [peer, its] : older_peers_) oldest_version_ = std::min(oldest_version_, its);
}

NodeId ClusterView::find_member_before(std::uint8_t wire_version) const {
  for (const auto& [peer, its] : older_peers_) {
    if (its < wire_version && has_member(peer)) return peer;
  }
  return {};
}

void ClusterView::put_near_first(std::vector<NodeId>& nodes) const {
  if (is_near_.empty()) return;
  std::stable_partition(nodes.begin(), nodes.end(),
                        [this](const NodeId& node) { return is_near_[*ring_->index_of(node)]; });
}

ShortList<NodeId> ClusterView::near_owners(const KeyRef& key) const {
  ShortList<NodeId> owners;
  for (const std::uint16_t member : ring_->owners(key.slot(), layout_->copies_of(key.bucket))) {
    if (is_near_.empty() || is_near_[member]) owners.push_back(ring_->node(member));
  }
  return owners;
}

bool ClusterView::share_datacenter(const NodeId& a, const NodeId& b) const {
  if (!has_layout() || !ring_->has_datacenters()) return true;
  const auto first = ring_->index_of(a);
  const auto second = ring_->index_of(b);
  return first && second && ring_->datacenter_of(*first) == ring_->datacenter_of(*second);
}

std::vector<NodeId> ClusterView::walk(Slot slot) const {
  std::vector<NodeId> nodes = ring_->preference_list(slot, static_cast<int>(kWalkLength));
  put_near_first(nodes);
  return nodes;
}

std::vector<NodeId> ClusterView::other_owners(Slot slot, int n) const {
  std::vector<NodeId> owners;
  for (const std::uint16_t member : ring_->others(slot, n)) owners.push_back(ring_->node(member));
  return owners;
}

Route ClusterView::route_to(const KeyRef& key, QuorumMode mode) const {
  const BucketProperties& bucket = layout_->properties_of(key.bucket);
  const BucketProperties& other_bucket = layout_->other_properties_of(key.bucket);
  const QuorumMode wanted = mode == QuorumMode::bucket_default ? bucket.mode : mode;
  Route route{.hashes = key.hashes(),
              .layout = stamp(),
              .bucket = bucket,
              .other_r = other_bucket.r,
              .other_w = other_bucket.w,
              .is_sloppy = wanted == QuorumMode::sloppy};
  const auto others = ring_->others(key.slot(), other_bucket.n);
  if (!others.empty() && !canary(Canary::coming_owners_are_skipped)) {
    route.others = other_owners(key.slot(), other_bucket.n);
  }
  const auto owners = ring_->owners(key.slot(), route.bucket.n);
  route.owners.reserve(owners.size());
  for (const std::uint16_t member : owners) route.owners.push_back(ring_->node(member));
  const auto rest = ring_->walk(key.slot()).subspan(owners.size());
  route.fallbacks.reserve(rest.size());
  for (const std::uint16_t member : rest) {
    if (std::ranges::find(others, member) != others.end()) continue;
    route.fallbacks.push_back(ring_->node(member));
  }
  if (ring_->has_datacenters()) add_datacenters(route);
  return route;
}

void ClusterView::add_datacenters(Route& route) const {
  put_near_first(route.owners);
  put_near_first(route.fallbacks);
  for (const auto* group : {&route.owners, &route.others}) {
    for (const NodeId& node : *group) {
      route.datacenters.push_back(ring_->datacenter_of(*ring_->index_of(node)));
    }
  }
}

bool ClusterView::coordinates(const NodeId& self, const Route& route) const {
  if (route.is_owner(self)) return true;
  if (!route.is_sloppy || !first_usable(route.owners).is_nil()) return false;
  // Who is on its way out may be removed at any time, with what it keeps for others.
  return ring_->may_stand_in(self);
}

}  // namespace dynakv
