// A store in memory: an ordered map for each space, and the step's pending batch over it.
//
// It is the reference of the store contract (every other store must answer as it does), the store
// of protocol tests, and the base of the simulated disk. Nothing survives the end of the process,
// so sync() has nothing to do.
//
// Invariant 1: reads see the pending batch; write_step() applies all of it at once.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>

#include "dynakv/adapters/memory/memory_records.h"
#include "dynakv/protocol/storage/pending_changes.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class MemoryStore : public DurableStore {
 public:
  /// The records of one space in the order of their keys.
  using Records = MemoryRecords::Map;
  /// Values by key; an empty optional is no record.
  using Changes = std::map<Bytes, std::optional<Bytes>, BytesLess>;
  /// What a step changes in each space.
  using Batch = std::array<Changes, kSpaces.size()>;

  Result<std::optional<Bytes>> get(Space space, BytesView key) override;
  void put(Space space, BytesView key, BytesView value) override;
  void erase(Space space, BytesView key) override;
  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override;
  Result<ScanResult> scan_backward(BytesView first, BytesView last, ScanLimit limit) override;
  StoreCondition condition() const override { return condition_; }
  SpareSpace spare_space() const override { return spare_space_; }

  bool has_pending() const override;
  /// The bytes of the keys and values in the pending batch.
  std::size_t pending_bytes() const;
  /// Errors: storage while the condition is `failed`.
  Status write_step() override;
  Status sync() override;
  std::uint64_t object_bytes() const override { return of(Space::objects).bytes(); }
  std::uint64_t hint_bytes() const { return of(Space::hints).bytes(); }

  /// Forgets the pending batch, as the end of the process would.
  void drop_pending();

  /// As write_step(), whatever the condition; returns the batch that would undo it.
  Batch write_undoable_step();
  /// Writes `batch` and leaves in it what it replaced: a second call undoes the first.
  void exchange(Batch& batch);

  /// Sets what condition() and spare_space() say; for tests and simulated disks.
  void set_condition(StoreCondition condition, SpareSpace spare = {}) {
    condition_ = condition;
    spare_space_ = spare;
  }

  /// What was written, without the pending batch.
  const Records& written(Space space) const { return of(space).map(); }

 private:
  MemoryRecords& of(Space space) { return written_[static_cast<std::size_t>(space)]; }
  const MemoryRecords& of(Space space) const { return written_[static_cast<std::size_t>(space)]; }

  std::array<MemoryRecords, kSpaces.size()> written_;
  PendingChanges pending_;
  StoreCondition condition_ = StoreCondition::healthy;
  SpareSpace spare_space_;
};

}  // namespace dynakv
