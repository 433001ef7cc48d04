// Persists a summary of each slot, such as its Merkle trees, so that a start need not compute it
// from the objects again.
//
// Summaries are saved in pages of 64 slots. Each step adds one journal record with its changes, in
// the batch of the objects that changed. Pages are saved again in turn, at the pace at which the
// journal grows, and records that precede all pages are erased.
//
//   prefix "run"               := run:u64
//   prefix "page/" number:u32  := sequence:u64 known:u64 (index:u8 summary:string)*
//   prefix "log/" sequence:u64 := sequence:u64 (slot:u16 change:string)*
//
// `known` has a bit for each slot of the page; a known slot without a summary is empty. A page
// includes the records up to its sequence. An empty change invalidates its slot.
//
// Invariant 1: after a crash, load() restores each saved slot as it was in the last surviving step.
// Invariant 2: nothing is loaded unless the previous run maintained it. An older release does not.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>

#include "dynakv/base/byte_io.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class SlotJournal {
 public:
  /// The summaries in memory. Readers mark malformed input with ByteReader::refuse().
  class Summaries {
   public:
    virtual ~Summaries() = default;
    /// Whether the summary matches the slot's objects.
    virtual bool is_known(Slot slot) const = 0;
    /// Writes nothing for an empty slot.
    virtual void write_summary(Slot slot, ByteWriter& out) const = 0;
    virtual void read_summary(Slot slot, ByteReader& in) = 0;
    virtual void replay(Slot slot, ByteReader& change) = 0;
  };

  struct Dependencies {
    Store& store;
    /// Of its keys in Space::node_state.
    BytesView prefix;
    const SummaryOptions& options;
  };
  SlotJournal(const Dependencies& dependencies, Summaries& summaries);

  /// Restores the saved summaries, and maintains them in `run` if any earlier run did. Slots that
  /// are not in saved() afterwards may have received wrong ones. Errors: storage.
  Status load(std::uint64_t previous_run, std::uint64_t run);
  /// Starts saving, unless it has started. Does nothing before load(), or if that met corruption.
  void enable();

  /// Every change of these slots must be appended.
  const SlotSet& saved() const { return saved_; }
  void append(Slot slot, BytesView change);
  /// The summary has changed in a way that append() was not told.
  void invalidate(Slot slot);
  void invalidate_all();
  /// The summary has become known, or better than the saved one.
  void offer(Slot slot) { offered_.set(to_number(slot) / kSlotsPerPage); }
  /// Saves offered slots at the end of this step, up to about that many bytes.
  void save_offered(std::size_t bytes);

  /// Adds the step's records to the pending batch. Every step ends with it.
  void end_step() {
    if (has_work_) save();
  }

 private:
  static constexpr std::size_t kSlotsPerPage = 64;
  static constexpr std::size_t kPageCount = kSlotCount / kSlotsPerPage;
  /// The sequence of a page that is not stored: it needs no record.
  static constexpr std::uint64_t kNoPage = ~std::uint64_t{0};

  enum class State : std::uint8_t { unavailable, disabled, enabled };

  /// These return corruption for malformed records too.
  Status load_pages();
  Status load_records(bool replays);
  bool read_page(std::size_t page, BytesView value);
  bool replay(std::uint64_t sequence, ByteReader& in);

  void save();
  /// Returns its size.
  std::size_t save_page(std::size_t page);
  /// Returns whether obsolete records are left.
  bool erase_obsolete_records();
  Bytes page_key(std::size_t page) const;
  Bytes record_key(std::uint64_t sequence) const;

  Store& store_;
  const Bytes prefix_;
  const SummaryOptions& options_;
  Summaries& summaries_;
  State state_ = State::unavailable;
  std::uint64_t run_ = 0;
  bool has_work_ = false;
  SlotSet saved_;
  std::array<std::uint64_t, kPageCount> sequences_{};
  /// The stored records; none if first_ > last_.
  std::uint64_t first_ = 1;
  std::uint64_t last_ = 0;
  /// The changes of this step, behind room for the sequence.
  Bytes record_;
  /// Bytes of records that saved pages have not paid for yet, and the page whose turn it is.
  std::int64_t debt_ = 0;
  std::size_t next_page_ = 0;
  std::bitset<kPageCount> offered_;
  std::size_t offered_budget_ = 0;
};

}  // namespace dynakv
