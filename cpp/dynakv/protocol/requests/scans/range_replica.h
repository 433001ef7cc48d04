// The serving side of a range read: reads one page of a collection from this node's store.
// RangeCoordinator merges the pages of several owners.
//
// A page includes tombstones, because they must hide older values on other owners. It ends after
// the requested number of live items, or at the limits of ScanOptions.
#pragma once

#include <optional>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class RangeReplica {
 public:
  struct Dependencies {
    const Identity& identity;
    const ClusterView& view;
    Store& store;
    ObjectTable& objects;
    const ScanOptions& options;
  };
  explicit RangeReplica(const Dependencies& with)
      : identity_(with.identity),
        view_(with.view),
        store_(with.store),
        objects_(with.objects),
        options_(with.options) {}

  /// Errors: invalid_argument, key_too_large, corruption, storage.
  Result<ReplicaItemPage> make_page(Now now, const ReplicaItemRange& request);
  /// What the store should read ahead of the message. REQUIRES: it is an ItemRangeRequest or a
  /// ReplicaItemRange.
  std::optional<ReadAhead> reads_of(Now now, const Message& message) const;

 private:
  const Identity& identity_;
  const ClusterView& view_;
  Store& store_;
  ObjectTable& objects_;
  const ScanOptions& options_;
};

}  // namespace dynakv
