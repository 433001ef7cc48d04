// What one node (or client) knows of the cluster: the layout, the ring made from it, and which
// members can be reached.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/base/prefetch.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/messages/message_table.h"
#include "dynakv/protocol/messages/wire_version.h"
#include "dynakv/protocol/routing/reachability.h"
#include "dynakv/protocol/routing/route.h"

namespace dynakv {

class ClusterView : public Reachability {
 public:
  /// `zone`: where this node or client is, or only its datacenter. Where the cluster has several,
  /// nodes in the same one come first when somebody is chosen to coordinate or to stand in.
  explicit ClusterView(const std::string& zone = {}) : home_(datacenter_of(zone)) {}

  bool has_layout() const { return layout_.has_value(); }
  const Layout& layout() const { return *layout_; }
  const Ring& ring() const { return *ring_; }
  /// Null without a layout.
  const std::shared_ptr<const Ring>& shared_ring() const { return ring_; }
  const Hash128& digest() const { return digest_; }
  bool has_strong_buckets() const { return has_strong_buckets_; }
  /// The keyspace's properties if its bucket is strong; otherwise null.
  const BucketProperties* strong_properties_of(BytesView keyspace) const {
    if (!has_strong_buckets_) return nullptr;
    const BucketProperties& bucket = layout().properties_of(keyspace);
    return bucket.is_strong() ? &bucket : nullptr;
  }
  bool has_member(const NodeId& node) const { return layout_ && layout_->find(node) != nullptr; }
  LayoutVersion version() const { return layout_ ? layout_->version : LayoutVersion{}; }

  /// Records the wire version in a peer's Hello. It is remembered while the peer is down.
  void note_release(const Hello& hello);
  /// A member whose last Hello had an earlier wire version; nil if none is known.
  NodeId member_before(std::uint8_t wire_version) const {
    return oldest_version_ >= wire_version ? NodeId{} : find_member_before(wire_version);
  }

  /// What this node's messages say of its layouts.
  LayoutStamp stamp() const { return {version(), reap_epoch_}; }
  std::uint64_t reap_epoch() const { return reap_epoch_; }
  void set_reap_epoch(std::uint64_t epoch) { reap_epoch_ = epoch; }
  /// Errors: stale_layout, when the sender of a message knows other layouts than this node.
  Status check(const LayoutStamp& of_sender) const {
    if (of_sender.version == version()) return {};
    return fail(ErrorCode::stale_layout, "the sender's layout version differs from this node's");
  }

  /// Replaces the constructor's zone, from the next adopt() on.
  void set_home(const std::string& zone) { home_ = datacenter_of(zone); }
  /// Returns whether slots may have other owners than before.
  bool adopt(Layout layout, const RingSource& rings = nullptr);

  /// Where a request for the key goes; `mode` is the request's own wish. REQUIRES: has_layout().
  Route route_to(const KeyRef& key, QuorumMode mode) const;

  /// Whether this node, `self`, coordinates what goes there: it owns the key, or stands in because
  /// no owner can be reached and the quorum is sloppy.
  bool coordinates(const NodeId& self, const Route& route) const;

  /// The owners of a key in their order; where this node or client prefers a datacenter, only those
  /// that are there.
  ShortList<NodeId> near_owners(const KeyRef& key) const;

  /// The node is a member in another datacenter than this node's.
  bool is_distant(const NodeId& node) const {
    if (is_near_.empty()) return false;
    const auto member = ring_->index_of(node);
    return member && !is_near_[*member];
  }
  /// True for any two nodes if the cluster has a single datacenter.
  bool share_datacenter(const NodeId& a, const NodeId& b) const;

  /// Owners and fallbacks of a slot in their order (Ring::walk), those at home first.
  std::vector<NodeId> walk(Slot slot) const;
  /// The owners of a slot that are read, in a bucket with N = n, nearest first.
  std::vector<NodeId> owners(Slot slot, int n) const { return ring_->preference_list(slot, n); }
  /// The slot's other group of owners, which is written to as well while it moves; else nobody.
  std::vector<NodeId> other_owners(Slot slot, int n) const;
  /// A route to the slot will soon be asked for; the processor fetches its walk meanwhile.
  void expect(Slot slot) const {
    if (has_layout()) prefetch(ring_->walk(slot).data());
  }

 private:
  NodeId find_member_before(std::uint8_t wire_version) const;
  /// Puts those at home first; the rest stays in order.
  void put_near_first(std::vector<NodeId>& nodes) const;
  /// The same for a route, which also learns where its owners are.
  [[gnu::noinline]] void add_datacenters(Route& route) const;

  std::optional<Layout> layout_;
  std::shared_ptr<const Ring> ring_;
  Hash128 digest_;
  std::uint64_t reap_epoch_ = 0;
  bool has_strong_buckets_ = false;
  std::string home_;
  /// By member index; empty when all nodes are alike to this one.
  std::vector<bool> is_near_;
  /// The peers whose last Hello came from an earlier release, and the lowest of their versions.
  std::map<NodeId, std::uint8_t> older_peers_;
  std::uint8_t oldest_version_ = kWireVersion;
};

}  // namespace dynakv
