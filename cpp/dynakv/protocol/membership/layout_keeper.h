// Adopts layouts and keeps them: the first one from whoever formed the cluster, later ones from
// other nodes. Serves them to whoever asks.
//
// Invariant 1: a layout is in the store with the step that adopts it. Invariant 2: only a newer
// layout of the same cluster takes the place of one. Invariant 3: no layout is adopted in which
// this node's name belongs to another id, and nobody joins a cluster without being told to.
// Invariant 4: slots that a layout gives this node are incomplete from the step that adopts it on
// (rule 2 of docs/internals/layouts.md).
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/membership/membership.h"
#include "dynakv/protocol/config/node_core_options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class LayoutKeeper final : public Machine {
 public:
  struct Needs {
    const NodeCoreOptions& options;
    Identity& identity;
    Store& store;
    ClusterView& view;
    const Membership& membership;
  };
  explicit LayoutKeeper(const Needs& needs)
      : options_(needs.options),
        identity_(needs.identity),
        store_(needs.store),
        view_(needs.view),
        membership_(needs.membership) {}

  /// Gives a node without a layout its first one. A node that has it, or a later one, stays as it
  /// is. Errors: invalid_argument when the node is of another cluster, or no member of this one.
  Status adopt(const Layout& layout);

  /// Takes in the byte form of another node's layout. True when it was adopted.
  bool learn(BytesView encoded);

  /// The view has another layout than when this was last asked; a start does not count.
  std::optional<LayoutNews> take_adopted();

  void tell(Now now, const Origin& who, const LayoutRequest& request, Outbox& out) const;

  MachineInputs inputs() const override { return {.requests = {kKindOf<LayoutRequest>}}; }
  /// Takes up the layout of earlier starts.
  Status start(Now now, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, const LayoutRequest& request, Outbox& out);

 private:
  void keep(Layout layout);
  /// So many owners of a slot hold some bucket, and held it before.
  struct Copies {
    int before = 0;
    int now = 0;

    auto operator<=>(const Copies&) const = default;
  };
  using CopiesByBucket = std::map<Bytes, Copies>;
  /// Of each bucket of the layout, beside what this node knew until now.
  CopiesByBucket copies_in(const Layout& layout) const;
  /// `before`: who owned what when this node last knew it, or null when it may have missed a move.
  void note_gained_slots(const Ring* before, const CopiesByBucket& copies);
  /// The layout with the addresses that gossip has: its readers want to connect.
  Layout reachable_layout() const;

  const NodeCoreOptions& options_;
  Identity& identity_;
  Store& store_;
  ClusterView& view_;
  const Membership& membership_;
  bool is_adopted_ = false;
  bool has_new_places_ = false;
  bool has_new_copies_ = false;
  bool has_new_quorums_ = false;
  bool begins_catch_up_ = false;
  /// Members that the new layout lacks.
  std::vector<NodeId> left_;
  std::set<Bytes, std::less<>> cleared_;
  std::uint64_t learned_count_ = 0;
};

}  // namespace dynakv
