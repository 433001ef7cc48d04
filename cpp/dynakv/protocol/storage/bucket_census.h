// Counts this node's objects by bucket and slot, in memory. Statistics add up the counts, and scans
// use them to skip the slots in which a bucket has nothing.
//
// A start loads the counts that a SlotJournal has saved, and counts the other slots in the
// background; ObjectTable reports every later change. A slot is uncounted until then, and also
// while it has a corrupt record or exceeds a memory limit.
//
// Invariant: the counts of a counted slot equal its stored objects, the pending batch in view.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "dynakv/domain/bucket/bucket_counts.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/slot_journal.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class BucketCensus final : private SlotJournal::Summaries {
 public:
  static constexpr std::size_t kBucketsMax = 65536;
  /// Pairs of bucket and slot, 34 bytes each.
  static constexpr std::size_t kCellsMax = std::size_t{4} << 20;

  struct Bucket {
    /// A view of its key in buckets().
    BytesView name;
    BucketCounts counts;
    /// The slots in which it has objects, sorted.
    std::vector<std::uint16_t> slots;
  };
  using Buckets = std::map<Bytes, Bucket, std::less<>>;

  BucketCensus(Store& store, const SummaryOptions& options);

  /// See SlotJournal::load().
  Status load(std::uint64_t previous_run, std::uint64_t run);
  SlotJournal& journal() { return journal_; }
  /// Schedules the uncounted slots for counting. REQUIRES: this is the first call.
  void begin();
  /// Discards the slot's counts and schedules it for counting.
  void recount(Slot slot);
  bool has_work() const { return has_work_; }
  /// Counts the next scheduled objects, up to the limit. Returns the slot in which it met a corrupt
  /// record; the caller must have that slot repaired.
  std::optional<Slot> count_some(ScanLimit limit);

  /// Whether note_change() must be called when this object changes.
  bool follows(Slot slot, BytesView store_key) const {
    return !uncounted_[to_number(slot)] || is_behind_cursor(slot, store_key);
  }
  /// A change in the slot will soon be noted; the processor fetches its counts meanwhile.
  void expect(Slot slot) const;
  void note_change(const KeyRef& key, const ObjectShape& before, const ObjectShape& after);
  /// All objects of the bucket have gone.
  void forget(BytesView bucket);

  /// Slots that may hold objects of any bucket, whatever buckets() says.
  const SlotSet& uncounted() const { return uncounted_; }
  /// By keyspace: a bucket's items have an entry of their own.
  const Buckets& buckets() const { return buckets_; }
  std::size_t bucket_count() const;
  const BucketCounts& total() const { return total_; }
  /// The objects as the store holds them. Nothing if more than a few slots are uncounted.
  std::optional<LiveBytes::Records> live_records() const;
  BucketCounts counts_in(const Bucket& bucket, Slot slot) const;
  /// The slots that may hold objects of the bucket.
  SlotSet slots_of(BytesView bucket) const;
  /// Whether the bucket has any object; nothing if uncounted slots leave that open.
  std::optional<bool> has_objects_of(BytesView bucket) const;

 private:
  /// One bucket in one slot.
  struct Cell {
    Bucket* bucket = nullptr;
    std::uint64_t bytes = 0;
    /// The low half of the hash of the bucket's name, which orders the cells of a slot.
    std::uint32_t hash = 0;
    std::uint32_t keys = 0;
    std::uint32_t tombstones = 0;
    std::uint32_t keys_with_siblings = 0;

    BucketCounts counts() const { return {keys, bytes, tombstones, keys_with_siblings}; }
  };
  using Cells = std::vector<Cell>;
  static constexpr std::size_t kSlotsPerPage = 32;
  using Page = std::array<Cells, kSlotsPerPage>;

  // summary := change*
  // change  := bucket:string keys bytes tombstones keys_with_siblings       zigzag varints
  bool is_known(Slot slot) const override { return !uncounted_[to_number(slot)]; }
  void write_summary(Slot slot, ByteWriter& out) const override;
  void read_summary(Slot slot, ByteReader& in) override;
  void replay(Slot slot, ByteReader& change) override;
  void append_change(Slot slot, BytesView bucket, const BucketCounts& difference);

  /// Removes the cell if that leaves it empty.
  void add_to_cell(Slot slot, std::size_t index, const BucketCounts& difference);
  bool is_behind_cursor(Slot slot, BytesView store_key) const;
  Cells& cells_of(Slot slot);
  /// The index of the bucket's cell, or the number of cells if it has none.
  static std::size_t find(const Cells& cells, BytesView bucket, std::uint64_t bucket_hash);
  /// Returns the new cell's index; nothing at a limit.
  std::optional<std::size_t> add_cell(Slot slot, BytesView bucket, std::uint64_t bucket_hash);
  void remove_cell(Slot slot, std::size_t index);
  /// Leaves the slot uncounted, without scheduling it.
  void give_up(Slot slot);

  Store& store_;
  SlotSet uncounted_;
  /// The uncounted slots that count_some() will read.
  SlotSet scheduled_;
  bool has_work_ = false;
  /// The first store key that was not read yet, if it lies within a slot; otherwise empty.
  Bytes cursor_;
  Buckets buckets_;
  BucketCounts total_;
  std::size_t cell_count_ = 0;
  std::array<std::unique_ptr<Page>, kSlotCount / kSlotsPerPage> pages_;
  SlotJournal journal_;
  Bytes change_;
};

}  // namespace dynakv
