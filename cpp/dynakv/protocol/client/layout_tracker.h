// A client's knowledge of the cluster: the newest layout, the connected nodes, and the nodes whose
// layout is older than the client's.
//
// Clients receive no gossip. The tracker polls until it has a layout, and again while a member is
// disconnected, because other nodes may know that member's new address.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {

class LayoutTracker {
 public:
  /// `prefer` is ClientOptions::prefer. The owner calls poll() when `timer` fires.
  LayoutTracker(const std::string& prefer, RingSource ring_source, TimerId timer)
      : prefer_(prefer), ring_source_(std::move(ring_source)), timer_(timer), view_(prefer) {}

  const ClusterView& view() const { return view_; }
  void note_transfer(Instant now, const NodeId& node) { view_.note_transfer(now, node); }
  /// Changes whenever the layout does, including its members' addresses.
  std::uint64_t revision() const { return revision_; }
  /// The member that ClientOptions::prefer names; nil if it names none, or a datacenter.
  const NodeId& preferred() const { return preferred_; }
  /// The node recently reported an older layout, so it may be partitioned from the others.
  bool is_behind(Instant now, const NodeId& node) const {
    const auto at = behind_until_.find(node);
    return at != behind_until_.end() && now < at->second;
  }

  /// Asks all connected nodes while there is no layout, or one of them while a member is missing.
  void poll(Now now, Outbox& out);
  /// Asks one node, unless it was asked a moment ago and has not answered yet.
  void request_from(Now now, const NodeId& node, Outbox& out);
  void adopt(Now now, Layout layout, Outbox& out);

  /// True if the reply had a layout, of any version: operations that waited for it can be retried.
  bool handle_reply(Now now, const NodeId& from, const LayoutReply& reply, Outbox& out);
  void handle_peer_up(const Hello& hello, Outbox& out);
  void handle_peer_down(Now now, const NodeId& node, Outbox& out);

 private:
  bool misses_member() const;
  void arm_timer(Now now, Outbox& out);

  std::string prefer_;
  RingSource ring_source_;
  TimerId timer_;
  ClusterView view_;
  std::uint64_t revision_ = 0;
  NodeId preferred_;
  bool timer_is_armed_ = false;
  /// All connections were lost, so every address may have changed.
  bool has_lost_all_ = false;
  std::size_t poll_count_ = 0;
  std::map<NodeId, Instant> behind_until_;
  /// Until when the answer to request_from() is awaited. It can be lost while the connection lasts.
  std::map<NodeId, Instant> awaited_;
};

}  // namespace dynakv
