// Applies the clears of a new layout to this node, and erases the hidden records in the background
// (docs/internals/buckets.md).
//
// Invariant: the step that adopts a layout also hides the records and evicts them from memory, and
// is synced under every durability setting.
#pragma once

#include <vector>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/admin/bucket_report.h"
#include "dynakv/protocol/storage/clearing_store.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/merkle_trees.h"
#include "dynakv/protocol/storage/object_table.h"

namespace dynakv {

class BucketEraser final : public Machine {
 public:
  struct Dependencies {
    ClearingStore& store;
    ObjectTable& objects;
    HintTable& hints;
    MerkleTrees& trees;
    const ErasureOptions& options;
  };
  explicit BucketEraser(const Dependencies& dependencies)
      : store_(dependencies.store),
        objects_(dependencies.objects),
        hints_(dependencies.hints),
        trees_(dependencies.trees),
        options_(dependencies.options) {}

  /// What the ClearingStore needs. Both arguments may be constructed later, and must outlive it.
  static ClearingStore::Callbacks callbacks(Store* disk, HintTable* hints);

  /// Call before any other machine hears of the layout.
  void apply(Now now, const LayoutNews& news, Outbox& out);
  /// Adds the progress of the erasure of the bucket.
  void add_to(BucketReport& report, BytesView bucket) const;

  MachineInputs inputs() const override { return {.timers = {TimerKind::bucket_erasure}}; }
  Status start(Now now, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

 private:
  void rebuild_trees(const SlotSet& slots);
  void erase_next(Now now, Outbox& out);

  ClearingStore& store_;
  ObjectTable& objects_;
  HintTable& hints_;
  MerkleTrees& trees_;
  const ErasureOptions& options_;
};

}  // namespace dynakv
