// The hints that this node keeps for others: objects that their owners could not be given, until
// they have them (Dynamo §4.6, DESIGN §7).
//
//   key    := owner:2*u64 object_key              store_keys.h, in the space of hints
//   value  := version:u64 run:u64 actor:u64 counter:u64 accepted_ms:u64 object
//   object := length:varint byte*                 object_format.h
//
// A fallback keeps the object itself, joined per key. An owner that keeps a hint for another owner
// holds the object anyway: its hint is a marker, with an empty object.
//
// An actor of a hint record counts what this node wrote as a fallback, for want of any owner; it
// lives and dies with the record, and is not used again when the past is not proven (DESIGN §4).
//
// Ages are by the HintClock. While hints are kept, its reading is stored now and then, so a restart
// takes at most a minute off them.
//
// Invariant 1: a hint is erased only unchanged since it was read for delivery (B26). Invariant 2:
// an accepted hint is never discarded: at a bound the table only stops accepting (I14, B25).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/storage/hint_age.h"
#include "dynakv/protocol/storage/hint_expiries.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// What is kept for one owner.
struct HintTotals {
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  HintAges ages;
};

struct Hint {
  Bytes store_key;
  std::uint64_t version = 0;
  Bytes bucket;
  Bytes key;
  /// Empty for a marker.
  Bytes object;
};

struct HintPage {
  std::vector<Hint> hints;
  /// Where the next page begins.
  Bytes next;
  bool is_last = false;
};

/// The object in a stored hint; empty for a marker. For tools that look at disks.
/// Errors: corruption.
Result<BytesView> object_of_hint(BytesView stored);

/// A hint that a quorum needs may exceed the limits of HintOptions, while the disk has headroom.
enum class HintNeed : std::uint8_t { optional, for_quorum };

class HintTable {
 public:
  HintTable(Store& store, Random random, const HintOptions& options);

  /// Counts the hints of earlier runs. Those that are malformed are passed over and stay (B47).
  /// Errors: corruption, storage.
  Status load(Now now, std::uint64_t run, bool past_is_proven);
  /// Says that the past was lost: actors of records made before are not used again.
  void distrust_past() { trusts_past_ = false; }

  /// Joins an object into the hint for this owner and key.
  /// Errors: overloaded (a bound, nothing was stored), disk_full, corruption, storage.
  Status keep(Now now, const NodeId& owner, const KeyRef& key, const Object& object,
              HintNeed need = HintNeed::optional);
  /// Notes that the owner lacks what this node holds as an owner itself. False: a bound, or damage.
  bool keep_marker(Now now, const NodeId& owner, const KeyRef& key, ObjectKind kind);

  /// The hint for a key that this node is about to write as a fallback.
  struct Draft {
    Bytes store_key;
    NodeId owner;
    std::uint64_t version = 0;
    std::uint64_t run = 0;
    ActorId actor{};
    std::uint64_t counter = 0;
    Duration accepted;
    std::uint64_t old_bytes = 0;
    Object object;
  };
  /// Errors: as keep, but the caller checks the disk space.
  Result<Draft> open(Now now, const NodeId& owner, const KeyRef& key, ObjectKind kind,
                     HintNeed need = HintNeed::for_quorum);
  /// Errors: disk_full, if a hint that adds data would bring the disk near to being full.
  Status check_headroom();
  /// The next event of the record's actor; a new actor where the old one cannot vouch for its past,
  /// `seen` included.
  Dot next_dot(Draft& draft, const Context& seen);
  void save(Now now, const Draft& draft);
  /// Replaces a hint's object with one that lacks expired values. A delivery of the earlier object
  /// still erases the hint. False if nothing was stored.
  bool shrink(Now now, const NodeId& owner, const KeyRef& key, const Object& object);

  /// The join of the hints kept for these owners of a key; an absent object when there are none.
  /// Errors: corruption, storage.
  Result<Object> find(const std::vector<NodeId>& owners, const KeyRef& key, ObjectKind kind);

  /// Hints for the owner from `first` on (empty: from the first), up to the limit. What cannot be
  /// read is passed over and stays (B47). Errors: storage.
  Result<HintPage> page(const NodeId& owner, BytesView first, ScanLimit limit);
  /// The hint for this owner and key, if it is a marker and can be read.
  std::optional<Hint> find_marker(const NodeId& owner, const KeyRef& key);
  /// Forgets a delivered hint, unless it changed meanwhile: then what is left is as old as that.
  void erase_if_unchanged(Now now, const NodeId& owner, const Hint& hint);
  /// The slots in which the bucket may have hints: all, if there are too many hints to check.
  SlotSet slots_of(BytesView bucket);
  /// Deducts a record that ClearingStore erases from the totals.
  void note_erased(const ScanLimit::Record& stored);
  /// Stores the clock, if it is time and any hints are kept.
  void save_clock(Now now);

  const std::map<NodeId, HintTotals>& totals() const { return totals_; }
  bool has_hints_for(const NodeId& owner) const { return totals_.contains(owner); }
  /// Also a marker, and one that cannot be read.
  bool has_hint(const NodeId& owner, const KeyRef& key) const;
  /// Of the oldest hint for the owner; zero if there is none.
  Duration oldest_age(Instant now, const NodeId& owner) const;
  std::uint64_t total_count() const;
  std::uint64_t total_bytes() const { return bytes_; }
  HintExpiries& expiries() { return expiries_; }
  /// See ObjectOutline::needs_new_format(); in this run.
  bool needs_new_format() const { return needs_new_format_; }
  std::uint64_t refused_count() const { return refused_count_; }
  /// Found by load().
  std::uint64_t malformed_count() const { return malformed_count_; }

 private:
  Status may_accept(Now now, const NodeId& owner, HintNeed need);
  Result<Draft> read(const NodeId& owner, const KeyRef& key, ObjectKind kind);
  void write(Now now, const Draft& draft, BytesView object);
  void note_expiries(Now now, BytesView encoded);

  Store& store_;
  Random random_;
  const HintOptions& options_;
  HintClock clock_;
  Duration clock_saved_;
  std::uint64_t run_ = 0;
  bool trusts_past_ = true;
  std::map<NodeId, HintTotals> totals_;
  std::uint64_t bytes_ = 0;
  HintExpiries expiries_;
  bool needs_new_format_ = false;
  std::uint64_t refused_count_ = 0;
  std::uint64_t malformed_count_ = 0;
};

}  // namespace dynakv
