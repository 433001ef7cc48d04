// Serves the pages that PartitionCopier and SlotCopier request. It keeps no state between pages.
//
// Invariant: a partition's mark is read in the same step as its head, and before its items.
#pragma once

#include <optional>

#include "dynakv/protocol/storage/merkle_trees.h"
#include "dynakv/protocol/strong/acceptor/acceptor.h"

namespace dynakv::strong {

class PageSource final : public Machine {
 public:
  struct Dependencies {
    const Shared& shared;
    Store& store;
    ObjectTable& objects;
    const MerkleTrees& trees;
    AppliedTable& applied;
  };
  explicit PageSource(const Dependencies& dependencies) : uses_(dependencies) {}

  MachineInputs inputs() const override {
    return {.requests = {kKindOf<PartitionPageRequest>, kKindOf<SlotPageRequest>}};
  }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;

  /// What the store should read ahead of this request.
  std::optional<ReadAhead> reads_of(const PartitionPageRequest& request) const;

 private:
  /// A page, and what is left of its limits.
  struct Building {
    StrongPage page;
    ScanLimit limit;
    std::size_t scans_left = 0;

    bool is_full() const { return limit.is_reached() || scans_left == 0; }
  };

  ScanLimit page_limit() const;
  StrongPage list_large_partitions();
  Result<StrongPage> make_page(const PartitionPageRequest& request);
  bool has_recent_changes_for(const PartitionPageRequest& request) const;
  /// Adds the records that one scan or lookup finds. Returns the stamp of the last.
  Result<Stamp> add_changes(const PartitionPageRequest& request, StrongPage& page);
  /// Each sets the page's `next`, and returns the records that may belong into it.
  Result<ScanResult> scan_changes(const PartitionPageRequest& request, StrongPage& page);
  Result<ScanResult> look_up_changes(const PartitionPageRequest& request, StrongPage& page);
  Result<StrongPage> make_page(const NodeId& requester, const SlotPageRequest& request);
  /// Adds the bucket's records in [first, last). Sets the page's `next` if they do not all fit.
  Status add_records(BytesView bucket, Bytes first, const Bytes& last, Building& building);
  Status add_marks(BytesView bucket, Slot slot, Building& building);

  Dependencies uses_;
};

}  // namespace dynakv::strong
