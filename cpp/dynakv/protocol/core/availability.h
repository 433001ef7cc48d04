// Which buckets a node can serve, judged by the members that it reaches at one moment.
#pragma once

#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {

class Availability {
 public:
  /// A node whose disk hangs counts as reaching no member, not even itself.
  /// The view must not change while this object is used. REQUIRES: it has a layout.
  Availability(const ClusterView& view, const NodeId& self, bool is_disk_hung = false);

  /// Whether reads or writes of some of its keys can reach the bucket's quorum or, with
  /// `is_local`, a majority in one datacenter.
  bool serves(BytesView bucket, bool is_local) const;
  bool serves_any(bool is_local) const;
  bool reaches_all() const { return reachable_count_ == std::ssize(view_.layout().members); }
  bool reaches_majority() const {
    return reachable_count_ > std::ssize(view_.layout().members) / 2;
  }

 private:
  const ClusterView& view_;
  NodeId self_;
  int reachable_count_ = 0;
};

}  // namespace dynakv
