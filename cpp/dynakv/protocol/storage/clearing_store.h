// A Store in which a bucket's objects and hints can vanish in one short step, however many there
// are: clear() hides them, and erase_some() erases them later. Everything that reads objects or
// hints goes through this store, so no machine ever sees a hidden record.
//
// It uses point deletes, since DeleteRange is unsafe (docs/internals/storage.md). The first write
// to a hidden slot erases it at once, so a slot never mixes old and new records. If corruption
// prevents that, the slot stays hidden and each new record is listed as kept.
//
// Invariant 1: after clear(), no earlier record of the bucket is returned again, also after a
// restart. Invariant 2: a record that is written after clear() is neither hidden nor erased.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "dynakv/protocol/storage/pending_clears.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class ClearingStore final : public Store {
 public:
  /// Bounds the seeks of one erase_some(), since scheduled slots may be empty.
  static constexpr std::size_t kSlotsPerStep = 512;

  struct Callbacks {
    /// The nodes for which hints are stored, hidden ones included.
    std::function<std::vector<NodeId>()> hint_owners;
    /// Receives each record that is erased. It may write to Space::node_state only.
    std::function<void(Space, const ScanLimit::Record&)> erased;
  };
  ClearingStore(Store& store, Callbacks callbacks)
      : store_(store), callbacks_(std::move(callbacks)) {}

  /// Resumes the clears of earlier runs; nothing is hidden before. Errors: corruption, storage.
  Status load();
  /// Hides the bucket's records. REQUIRES: all that are visible lie in `slots`.
  void clear(BytesView bucket, LayoutVersion version, const SlotSet& slots);
  /// Erases whole slots until the limit is reached, but items page by page.
  void erase_some(ScanLimit limit);
  /// Schedules the slots again in which an erasure met corruption.
  void retry_damaged();
  /// Adds changed state to the pending batch. Every step ends with it.
  void end_step() {
    if (has_unsaved_) save();
  }

  const PendingClears& pending() const { return clears_; }
  bool has_scheduled() const;
  /// Grows with every change to the pending batch.
  std::uint64_t change_count() const { return change_count_; }

  Result<std::optional<Bytes>> get(Space space, BytesView key) override;
  void put(Space space, BytesView key, BytesView value) override;
  void erase(Space space, BytesView key) override {
    ++change_count_;
    store_.erase(space, key);
  }
  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override;
  Result<ScanResult> scan_backward(BytesView first, BytesView last, ScanLimit limit) override;
  StoreCondition condition() const override { return store_.condition(); }
  SpareSpace spare_space() const override { return store_.spare_space(); }
  bool read_ahead(ReadAhead wish) override { return store_.read_ahead(std::move(wish)); }
  bool is_slow(BytesView object_key) override { return store_.is_slow(object_key); }

 private:
  /// Makes the key's slot ready for a new record.
  void prepare_put(Space space, BytesView key);
  /// Erases the bucket's hidden records in the slot, and deducts them from `budget`.
  void erase_slot(PendingClears::value_type& clear, Slot slot, ScanLimit& budget);
  /// Erases the hidden records with this prefix; in Space::node_state, all of them.
  Status erase_range(Space space, const Bytes& prefix, ScanLimit& budget);
  /// The same for one page of [next, end). Advances `next`, and returns whether more follows.
  Result<bool> erase_page(Space space, Bytes& next, BytesView end, ScanLimit& budget);
  /// Erases the slot's hidden items within the budget. Returns whether some are left.
  Result<bool> erase_items(PendingClears::value_type& clear, Slot slot, ScanLimit& budget);
  /// The next key at which a visible record can follow this hidden one.
  Bytes skip_hidden(Space space, const Bytes& key) const;
  /// The key before which a visible object can precede this hidden one.
  Bytes skip_hidden_backward(const Bytes& key) const;
  void save();

  Store& store_;
  Callbacks callbacks_;
  PendingClears clears_;
  bool has_unsaved_ = false;
  std::uint64_t change_count_ = 0;
};

}  // namespace dynakv
