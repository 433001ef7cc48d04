// The slots in which this node's copies lack something that they once held: all of them after a
// wipe or a rollback, some after damage on the disk. What is there is joined by reads and counts
// for nothing in R, until Recovery has merged enough of the other owners' copies (I15, I20).
//
// A slot that only *catches up* (domain/layout/quorum_changes.h) is recovered in the same way, but
// has lost nothing and keeps counting. Each of the two kinds has a record.
//
// A slot that the node gains for one bucket, because that bucket's N grows, is incomplete too. It
// still counts for the buckets that the node held there before, which are *spared*. An earlier
// release ignores their record, so only the run that follows its writer believes it.
//
//   record := (first:u16 end:u16)*                      ranges of slots, in order
//   spared := run:u64 (count:varint bucket:string* record:string)*
//
// Invariant: a slot is stored as incomplete before anything depends on it, and as complete together
// with the last object that it lacked. So a recovery goes on where it was when the node ended.
#pragma once

#include <bitset>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/repair/repair_parts.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

using SlotSet = std::bitset<kSlotCount>;

/// The first slot of the set from this number on; kSlotCount when there is none.
std::uint32_t next_slot(const SlotSet& slots, std::uint32_t from);
/// Those from this number on, no more than `count_max` of them.
SlotSet first_slots(const SlotSet& slots, std::uint32_t from, std::size_t count_max);
/// The set as ranges, from this number on.
std::vector<SlotRange> ranges_of(const SlotSet& slots, std::uint32_t from = 0);
/// Errors: invalid_argument, when these are no ranges of slots in their order.
Result<SlotSet> set_of(const std::vector<SlotRange>& ranges);

/// One bit for each slot, in each byte the lowest first; empty when there are none.
Bytes bits_of(const SlotSet& slots);
/// Reads them as a string.
SlotSet read_slot_bits(ByteReader& in);

/// For each bucket of a layout, kOtherBuckets included.
using SlotsByBucket = std::map<Bytes, SlotSet, std::less<>>;

class IncompleteSlots {
 public:
  explicit IncompleteSlots(Store& store) : store_(store) {}

  /// Errors: corruption, storage.
  Status load(std::uint64_t previous_run);

  void add_all();
  void add(Slot slot);
  /// The node has gained these slots, for some bucket. For each listed bucket, `kept` gives the
  /// slots in which the node has held it all along.
  void gain(const SlotSet& slots, SlotsByBucket kept);
  /// The same as add(), of a slot that may be incomplete already: what was merged there is gone in
  /// part.
  void lose(Slot slot);
  /// Every slot that is complete begins to catch up.
  void catch_up_all();
  void remove(Slot slot);

  /// The slots that Recovery works on, of both kinds.
  bool is_empty() const { return count_ == 0; }
  const SlotSet& slots() const { return slots_; }
  /// The slots that do not count in R.
  bool lacks_any() const { return count_ > catching_up_count_; }
  bool contains(Slot slot) const {
    return slots_[to_number(slot)] && !catching_up_[to_number(slot)];
  }
  /// An incomplete slot lacks nothing of this keyspace.
  bool spares(Slot slot, BytesView keyspace) const;
  SlotSet lacking() const { return slots_ & ~catching_up_; }

  /// The slots of lose() since this was last asked.
  bool has_lost() const { return has_lost_; }
  SlotSet take_lost() {
    has_lost_ = false;
    return std::exchange(lost_, {});
  }

  /// When the last slot of an owner was merged here, or the recovery began.
  void note_progress(Instant at) { progress_at_ = at; }
  Instant progress_at() const { return progress_at_; }

  bool has_unsaved() const { return is_changed_; }
  /// Adds what changed to the pending batch.
  void save(std::uint64_t run);

 private:
  Result<SlotSet> load_record(BytesView key) const;
  void save_record(BytesView key, const SlotSet& slots);
  void spare_none();
  Status load_spared(std::uint64_t previous_run);
  void save_spared(std::uint64_t run);

  Store& store_;
  SlotSet slots_;
  std::size_t count_ = 0;
  /// A subset of `slots_`.
  SlotSet catching_up_;
  std::size_t catching_up_count_ = 0;
  bool has_catch_up_record_ = false;
  /// The subset of lacking() in which `spared_` holds.
  SlotSet partial_;
  SlotsByBucket spared_;
  bool has_spared_record_ = false;
  bool is_spared_changed_ = false;
  bool is_changed_ = false;
  SlotSet lost_;
  bool has_lost_ = false;
  Instant progress_at_;
};

}  // namespace dynakv
