// This node's copies of the keys in a reap round (Reaper): whether they permit the round, and what
// the round removes from them.
//
// Invariant: a replica is erased or shortened only if it is the very object that the round names.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/domain/object/expired_values.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/repair/reap_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"
#include "dynakv/protocol/strong/chores.h"
#include "dynakv/protocol/strong/replica/partition_store.h"

namespace dynakv {

/// It is a tombstone, or all its values have expired.
bool shows_nothing(Object object, Now now);

struct ReapCounts {
  /// Found by the last pass that looked everywhere, less those that have been erased since.
  std::uint64_t tombstones = 0;
  std::uint64_t reaped = 0;
  std::uint64_t shortened = 0;
  std::uint64_t expired = 0;

  std::int64_t gone() const { return static_cast<std::int64_t>(reaped + shortened + expired); }
};

class ReapReplica {
 public:
  struct Needs {
    const Identity& identity;
    const ClusterView& view;
    const Store& store;
    ObjectTable& objects;
    HintTable& hints;
    ReapFence& fence;
    strong::PartitionStore& partitions;
    strong::Chores& chores;
    ReapCounts& counts;
  };
  explicit ReapReplica(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        store_(needs.store),
        objects_(needs.objects),
        hints_(needs.hints),
        fence_(needs.fence),
        partitions_(needs.partitions),
        chores_(needs.chores),
        counts_(needs.counts) {}

  /// This node has nothing of the key but that very object.
  bool has_only(Now now, const KeyRef& key, const ReapItem& item, const KeySet& in_flight);
  KeyHolding holding_of(Now now, const KeyRef& key, const KeySet& in_flight);
  std::vector<NodeId> owners_of(const KeyRef& key) const;

  /// REQUIRES: every member has sealed the round of these items.
  void drop(Now now, const std::vector<ReapItem>& items);
  /// Stores the object without the values that the rule frees. Returns whether there were any.
  bool free_values(const KeyRef& key, Object rest, const FreeingRule& rule);

 private:
  /// Its replica and its hints of the key had expired by then.
  bool has_no_extension(const KeyRef& key, WallTime wall);
  /// Erases the object, or shortens its context.
  void reap(const KeyRef& key, const ReapItem& item, const Bytes& own);

  const Identity& identity_;
  const ClusterView& view_;
  const Store& store_;
  ObjectTable& objects_;
  HintTable& hints_;
  ReapFence& fence_;
  strong::PartitionStore& partitions_;
  strong::Chores& chores_;
  ReapCounts& counts_;
};

}  // namespace dynakv
