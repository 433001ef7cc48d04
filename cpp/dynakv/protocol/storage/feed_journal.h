// One node's journal of the keys that have changed in a bucket (docs/internals/feeds.md).
//
//   "feed/h" bucket         := since:varint id:u64 floor:varint checkpoint:varint flags:u8 unlisted
//   "feed/r" id:u64 end:u64 := time_ms:varint entry*        entry: domain/object/feed_entry.h
//   unlisted                := count:varint (first:u16 end:u16)*
//   flags                   := 1 replaces | 2 must_list
//
// A record is keyed by the offset at which it ends, so one seek finds any offset.
//
// Invariant 1: an entry is stored in the batch that stores its change. Invariant 2: the records
// cover the offsets from `floor` to `end` without a hole.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/object/feed_entry.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

inline constexpr BytesView kFeedHeadPrefix = "feed/h";
inline constexpr BytesView kFeedRecordPrefix = "feed/r";

/// The first key of a journal's records that end at this offset or later.
Bytes feed_record_key(std::uint64_t journal, std::uint64_t end);
/// The journal of a feed_record_key(); 0 for other bytes.
std::uint64_t journal_of_record(BytesView key);

class FeedJournal {
 public:
  struct Origin {
    LayoutVersion since{};
    /// Never zero.
    std::uint64_t id = 0;
    bool replaces = false;
  };

  /// An empty one, which is stored with the step.
  FeedJournal(Store& store, BytesView bucket, const Origin& origin);
  /// Nothing if the bucket has none. Errors: corruption, storage.
  static Result<std::optional<FeedJournal>> load(Store& store, BytesView bucket);

  const Origin& origin() const { return origin_; }
  std::uint64_t floor() const { return floor_; }
  /// Of the records, without this step's entries.
  std::uint64_t end() const { return end_; }
  /// When the oldest record was written; 0 if there is none.
  std::int64_t oldest_ms() const { return oldest_ms_; }

  void append(const FeedEntry& entry);
  bool has_new_entries() const { return !pending_.empty(); }
  /// Adds the step's entries and the changed head to the pending batch.
  void end_step(WallTime wall);

  /// The entries from `offset` to the end of a record. An unreadable record is trimmed with all
  /// before it, and the result is then empty. REQUIRES: floor() <= offset.
  Bytes read(std::uint64_t offset, std::size_t bytes_max);
  /// Erases some of the oldest records beyond this size. Returns whether more are to go.
  bool trim(std::uint64_t bytes_max);
  /// Removes the head. The records are then those of no journal.
  void erase();

  /// The slots whose copied keys may have no entries.
  const SlotSet& unlisted() const { return unlisted_; }
  /// They must be listed without a comparison, because their former owners are not known any more.
  bool must_list() const { return must_list_; }
  void set_unlisted(const SlotSet& slots, bool must_list);

 private:
  /// Finds `end_` and `oldest_ms_`. Errors: corruption, storage.
  Status find_ends(std::uint64_t checkpoint);
  Result<ScanResult> records_after(std::uint64_t offset, ScanLimit limit);
  void save_head();

  Store* store_;
  Bytes bucket_;
  Origin origin_;
  std::uint64_t floor_ = 0;
  std::uint64_t end_ = 0;
  /// The `end_` in the stored head, from which a start looks for the last record.
  std::uint64_t checkpoint_ = 0;
  /// Records up to here are erased. It is behind `floor_` after a record was unreadable.
  std::uint64_t erased_until_ = 0;
  std::int64_t oldest_ms_ = 0;
  SlotSet unlisted_;
  bool must_list_ = false;
  bool is_head_changed_ = true;
  /// The entries of this step, in parts of a record's size.
  std::vector<Bytes> pending_;
};

}  // namespace dynakv
