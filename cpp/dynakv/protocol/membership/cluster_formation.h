// Forms a cluster. The initial members are known by name and address. Each learns the others' IDs,
// zones and capacities from their Hellos, and computes the first layout when all are connected.
//
// Invariant 1: a node that has a layout, or has taken over an identity, forms none. Invariant 2:
// members whose lists or bucket properties differ do not connect. Invariant 3: no layout comes out
// that differs from one that a connected member has, or may compute; the node fetches that one
// instead. Invariant 4: what the layout will refuse is refused when the forming begins.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/config/node_core_options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {

class ClusterFormation final : public Machine {
 public:
  ClusterFormation(const NodeCoreOptions& options, const Identity& identity,
                   const ClusterView& view)
      : options_(options), identity_(identity), view_(view) {}

  /// IDs are nil. A member with the default zone or capacity gets the one that it reports. A node
  /// that has this very layout goes on with it. Errors: invalid_argument (this node is not in the
  /// list, what differs from the layout that it has, see first_layout).
  Status begin(FirstCluster first);

  /// The first layout when all initial members are connected, once. Errors: see first_layout; after
  /// begin() only what the peers report can still fail.
  std::optional<Result<Layout>> take_layout();
  /// The layout that came out was of no use.
  void note_failed() { ++failed_count_; }

  /// Ends what is under way: the layout comes from somewhere else. Returns the initial members.
  std::vector<Member> give_up();

  /// The initial members while the cluster forms, with nil IDs unless connected; none otherwise.
  const std::vector<Member>& members() const { return first_.members; }
  /// What all initial members must agree on, for HelloPadding::first_cluster; empty unless the
  /// cluster forms.
  ///   terms := digest:2*u64 layout?      the layout, if it is small, names the differences
  const Bytes& terms() const { return terms_; }
  /// Errors: auth, when the sender is not an initial member or has other terms.
  Status check(const Hello& hello) const;

  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void add_to(Counters& counters) const override { counters["refused"] += failed_count_; }

 private:
  /// What a connected initial member has said in its Hello.
  struct Report {
    std::string zone;
    std::uint32_t capacity_percent = 100;
    NodeId cluster;
  };

  Status check_against_layout(const FirstCluster& first) const;
  std::vector<Member> reported_members() const;
  bool may_form(const Layout& layout) const;

  const NodeCoreOptions& options_;
  const Identity& identity_;
  const ClusterView& view_;
  FirstCluster first_;
  Bytes terms_;
  /// By name, including this node.
  std::map<std::string, Report> reports_;
  bool has_new_reports_ = false;
  std::uint64_t failed_count_ = 0;
};

}  // namespace dynakv
