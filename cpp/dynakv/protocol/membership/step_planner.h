// Decides from gossip whether the layout is due for its next step (domain/layout/layout_steps.h).
// Only the first member that is up proposes steps, and it delays those that would harm the cluster.
#pragma once

#include <optional>

#include "dynakv/domain/membership/membership.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {

class StepPlanner {
 public:
  StepPlanner(const Identity& identity, const ClusterView& view, const Membership& membership)
      : identity_(identity), view_(view), membership_(membership) {}

  void note_new_layout(Instant now) { adopted_at_ = now; }
  /// The layout that this node is to propose now. REQUIRES: it is a member.
  std::optional<Layout> step_at(Instant now) const;

 private:
  bool is_up(const NodeId& id) const { return id == identity_.id() || view_.is_usable(id); }
  /// The step removes an idle member that is up while fewer than N owners are. It is the only node
  /// that could replace one that is declared dead, so it stays until the owners are back.
  bool removes_needed_spare(const Layout& step) const;
  /// Whether the step would make feeds repeat keys or expire cursors, unless it comes later.
  bool waits_for_feeds(Instant now, const Layout& step) const;

  const Identity& identity_;
  const ClusterView& view_;
  const Membership& membership_;
  Instant adopted_at_;
};

}  // namespace dynakv
