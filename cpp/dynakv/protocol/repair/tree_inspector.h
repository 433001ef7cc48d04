// Shows a node's Merkle trees to an administrator's client, which compares them itself.
#pragma once

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/admin/inspection_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/merkle_trees.h"

namespace dynakv {

class TreeInspector final : public Machine {
 public:
  TreeInspector(const Identity& identity, const ClusterView& view, const MerkleTrees& trees,
                const AntiEntropyOptions& options)
      : identity_(identity), view_(view), trees_(trees), options_(options) {}

  MachineInputs inputs() const override { return {.requests = {kKindOf<RangeRequest>}}; }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;

 private:
  Result<RangeReply> look_up(const RangeRequest& request) const;
  Result<RangeReply> objects_in(const RangeRequest& request, const SharedObjects& shared) const;

  const Identity& identity_;
  const ClusterView& view_;
  const MerkleTrees& trees_;
  const AntiEntropyOptions& options_;
};

}  // namespace dynakv
