// Whether the links to other datacenters are busy. Repairs give way then, since they would mostly
// send objects that are already queued for the same link.
#pragma once

#include <cstddef>

#include "dynakv/protocol/machine/send_windows.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {

class LongLinks {
 public:
  LongLinks(const ClusterView& view, SendWindows& windows) : view_(view), windows_(windows) {}

  /// If this node's own writes are slow to arrive, it tells its datacenter once a second.
  void handle_notice(Instant now, const NodeId& from, const TransferNotice& notice, Outbox& out);
  /// Hints are arriving, or writes are slow to cross a link.
  void note_backlog(Instant now);

  bool is_distant(const NodeId& node) const { return view_.is_distant(node); }
  /// A message is slowly crossing a link between this node and another datacenter.
  bool is_transferring(Instant now) const {
    return view_.has_transfer(now, [this](const NodeId& node) { return is_distant(node); });
  }
  /// The same, or there is a backlog.
  bool is_busy(Instant now) const { return is_transferring(now) || now < backlog_until_; }
  /// A backlog may never end, so the pause does not last for a whole cycle.
  bool pauses_anti_entropy(Instant now) const;

  /// Whether a background read repair may be sent. It then counts in the link's window.
  bool admit_repair(Instant now, const Origin& message, std::size_t bytes);
  void note_answered(Instant now, const Origin& message) { windows_.note_answered(now, message); }

 private:
  const ClusterView& view_;
  SendWindows& windows_;
  Instant backlog_since_;
  Instant backlog_until_;
  Instant next_announcement_;
};

}  // namespace dynakv
