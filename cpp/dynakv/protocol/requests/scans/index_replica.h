// The serving side of a query: lists one page of this node's entries. IndexPages merges the pages
// of all members.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/index_table.h"

namespace dynakv {

class IndexReplica {
 public:
  struct Needs {
    const Identity& identity;
    const ClusterView& view;
    Store& store;
    IndexTable& table;
    const ScanOptions& options;
    /// The slots of a strong bucket in which this node may lack what it has accepted.
    std::function<SlotSet(BytesView bucket)> lacking_votes;
  };
  explicit IndexReplica(Needs needs) : needs_(std::move(needs)) {}

  /// The page of an index that the layout lacks is empty. Errors: corruption, storage.
  Result<ReplicaScanPage> make_page(const ScanQuestion& question);
  std::optional<ReadAhead> reads_of(const ScanQuestion& question) const;

 private:
  ScanLimit limit_of(const ScanQuestion& question) const;
  /// The slots in which this node's entries do not count towards a quorum.
  SlotSet uncounted_slots(const IndexTable::Index& index) const;

  Needs needs_;
};

}  // namespace dynakv
