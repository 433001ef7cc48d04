// The serving side of recovery: answers a RecoveryRequest with one page of the objects that the
// requester owns. The requesting side is Recovery.
//
// Slots whose Merkle digest equals the requester's are omitted. A slot with a corrupt record is
// skipped and reported as incomplete, so it does not block the slots after it (B47). The requester
// holds the cursor; this class keeps no state between pages.
#pragma once

#include <cstddef>
#include <optional>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/foreground.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/merkle_trees.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {

class RecoverySource final : public Machine {
 public:
  struct Needs {
    const Identity& identity;
    const ClusterView& view;
    Store& store;
    ObjectTable& objects;
    const MerkleTrees& trees;
    ReapFence& fence;
    const Foreground& foreground;
    const RecoveryOptions& options;
  };
  explicit RecoverySource(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        store_(needs.store),
        objects_(needs.objects),
        trees_(needs.trees),
        fence_(needs.fence),
        foreground_(needs.foreground),
        options_(needs.options) {}

  MachineInputs inputs() const override { return {.requests = {kKindOf<RecoveryRequest>}}; }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;

  /// The ranges that the store should read ahead of this request.
  std::optional<ReadAhead> reads_of(Now now, const NodeId& from,
                                    const RecoveryRequest& request) const;

 private:
  struct PageFilter {
    const NodeId& requester;
    const SlotSet& slots;
    /// Limit on the objects in one page.
    std::size_t bytes_max;
  };

  /// The size limit of a page; it is lower while clients use the node.
  std::size_t page_bytes(Now now) const;
  /// The requested slots that may have something to send. Errors: invalid_argument.
  Result<SlotSet> slots_to_send(const NodeId& requester, const RecoveryRequest& request) const;
  Result<RecoveryPage> make_page(const NodeId& requester, const RecoveryRequest& request,
                                 std::size_t bytes_max);
  /// The slots in which this node's replicas do not count towards quorums.
  SlotSet incomplete_here() const {
    return identity_.is_past_checked() ? identity_.incomplete().lacking() : ~SlotSet();
  }
  /// Adds the records that the requester owns. False if it stopped before the last record.
  bool add_records(const PageFilter& filter, ScannedPage&& scanned, RecoveryPage& page,
                   std::size_t& bytes);
  /// Marks a corrupt slot as incomplete and moves the page's cursor past it.
  void skip_slot(Slot damaged, RecoveryPage& page);

  const Identity& identity_;
  const ClusterView& view_;
  Store& store_;
  ObjectTable& objects_;
  const MerkleTrees& trees_;
  ReapFence& fence_;
  const Foreground& foreground_;
  const RecoveryOptions& options_;
};

}  // namespace dynakv
