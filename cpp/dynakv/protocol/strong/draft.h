// The next state of a partition while a proposer executes operations on it. Changes are kept beside
// the replica, and become one proposal.
//
// A value that is found expired is deleted by that proposal, so it cannot return under a slower
// clock. A failed read of the store reads as absent and sets failure(): the draft is then void.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/protocol/strong/partition_store.h"
#include "dynakv/protocol/strong/snapshots.h"

namespace dynakv::strong {

/// Counts down the lifetimes of the head's receipts, for a proposal under `ballot`.
void follow_clock(HeadRecord& record, Stamp ballot, Now now);

class Draft {
 public:
  struct Source {
    PartitionStore& store;
    Snapshots& snapshots;
    const PartitionName& partition;
    /// The last stamp that the proposer's ballot has used; the draft advances it.
    Stamp& last_stamp;
  };
  /// Returns false to end the scan after this value.
  using Visitor = std::function<bool(BytesView name, const Value& value)>;

  /// REQUIRES: the replica has all effects up to those of `current`.
  Draft(const Source& source, HeadRecord current, Now now);

  Now now() const { return now_; }
  const PartitionName& partition() const { return source_.partition; }
  Snapshots& snapshots() const { return source_.snapshots; }
  const std::optional<Error>& failure() const { return failure_; }
  const Head& head() const { return head_; }
  Head& change_head();
  Stamp ballot() const { return ballot_of(source_.last_stamp); }
  /// Of the head that was read; it identifies the state that the draft began with.
  Stamp found_stamp() const { return found_stamp_; }
  /// The stamp of the present operation, which is the version of all that it writes.
  Stamp stamp();

  void begin_operation();
  /// Undoes what the present operation wrote.
  void roll_back();
  bool has_operation_written() const { return !undo_.empty(); }
  /// Until the next operation, reads see these values in place of the present ones.
  void read_as_of(const ValueMap* earlier) { earlier_ = earlier; }

  /// The empty name is the value of a partition that is a single key. Valid until the next write.
  const Value& get(BytesView name);
  /// Entries without data delete the value.
  void put(BytesView name, Object entries);
  /// Visits live values until `record_count` records, tombstones included, were examined, or many
  /// have expired. Returns the bound at which to continue, or nothing if the range is exhausted.
  Bytes scan(NameRange range, std::size_t record_count, const Visitor& visit);

  /// Drops what has become obsolete in the head, if that is worth a proposal.
  void tidy();
  bool has_changes() const { return is_head_changed_ || !changed_.empty(); }
  /// Records that were examined or written, and the bytes of those that were examined.
  std::size_t record_count() const { return record_count_; }
  std::size_t read_bytes() const { return read_bytes_; }
  /// The operation goes through a value of this size, which may have been loaded earlier.
  void note_read(std::size_t bytes) { read_bytes_ += bytes; }
  /// A measure of the time spent, in small records.
  std::size_t work() const { return record_count_ + (read_bytes_ + written_bytes_) / kUnitBytes; }
  std::size_t written_bytes() const { return written_bytes_; }
  /// The head's record for the proposal. Ends the draft.
  Bytes finish();

 private:
  static constexpr std::size_t kUnitBytes = 1024;

  /// Without a check of its expiry.
  Value& load(BytesView name);
  void store(BytesView name, Value value);
  /// Replaces or adds the page's values from `values`, and narrows the range if they are many.
  void overlay(const ValueMap& values, std::size_t count_max, NameRange& covered, ValueMap& page);

  Source source_;
  Now now_;
  Stamp found_stamp_;
  Head head_;
  /// The head that was read has effects or receipts, which will become obsolete.
  bool had_transient_state_;
  bool is_head_changed_ = false;
  /// What was read, and what was changed since.
  ValueMap read_;
  ValueMap changed_;
  /// For each write of the present operation, the earlier change of that record, if there was one.
  std::vector<std::pair<Bytes, std::optional<Value>>> undo_;
  const ValueMap* earlier_ = nullptr;
  Stamp stamp_ = 0;
  std::optional<Error> failure_;
  std::size_t record_count_ = 0;
  std::size_t read_bytes_ = 0;
  std::size_t written_bytes_ = 0;
};

}  // namespace dynakv::strong
