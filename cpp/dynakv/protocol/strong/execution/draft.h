// The next state of a partition while a proposer executes operations on it. Changes are kept beside
// the replica, and become one proposal.
//
// A value that is found expired is deleted by that proposal, so it cannot return under a slower
// clock. A failed read of the store reads as absent and sets failure(): the draft is then void.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/protocol/strong/execution/lock_timers.h"
#include "dynakv/protocol/strong/execution/snapshots.h"
#include "dynakv/protocol/strong/replica/partition_store.h"

namespace dynakv::strong {

/// Counts down the lifetimes of the head's receipts, for a proposal under `ballot`.
void follow_clock(HeadRecord& record, Stamp ballot, Now now);

class Draft final : public Records {
 public:
  struct Source {
    PartitionStore& store;
    Snapshots& snapshots;
    LockTimers& lock_timers;
    const RecordOptions& options;
    const PartitionName& partition;
    /// The last stamp that the proposer's ballot has used; the draft advances it.
    Stamp& last_stamp;
    /// The partition is a whole bucket, so its head has a KeyState.
    bool has_keys = false;
    /// On which the draft is used, if on any.
    Fiber* fiber = nullptr;
  };

  /// REQUIRES: the replica has all effects up to those of `current`.
  Draft(const Source& source, HeadRecord current, Now now);

  Now now() const { return now_; }
  const PartitionName& partition() const { return source_.partition; }
  Snapshots& snapshots() const { return source_.snapshots; }
  const std::optional<Error>& failure() const { return failure_; }
  /// The record is a key of a single-partition bucket.
  bool is_key(BytesView name) const { return source_.has_keys && name.starts_with(kKeyTag); }
  const Head& head() const { return head_; }
  Head& change_head();
  /// Grants or renews the lock for this time.
  void hold_lock(Lock lock, std::int64_t ttl_ms);
  /// Zero if the lock is free.
  std::int64_t lock_time_left_ms() const {
    return source_.lock_timers.time_left_ms(partition(), head_.lock, now_);
  }
  Stamp ballot() const { return ballot_of(source_.last_stamp); }
  /// Of the head that was read; it identifies the state that the draft began with.
  Stamp found_stamp() const { return found_stamp_; }
  /// The stamp of the present operation, which is the version of all that it writes.
  Stamp stamp();

  void begin_operation();
  /// Lets the present operation be suspended. After that has happened, now() is out of date, so no
  /// further request may begin.
  void allow_suspension() { may_suspend_ = source_.fiber != nullptr; }
  bool was_suspended() const { return was_suspended_; }
  bool has_operation_written() const { return !undo_.empty(); }
  /// The present operation has stored a value that has expired by some clocks only.
  bool has_disputed_write() const { return has_disputed_write_; }
  /// It is told each key that is written, and returns whether an operation waits for that key.
  void observe_keys(std::function<bool(BytesView key)> observer) {
    key_observer_ = std::move(observer);
  }
  /// Returns its ID.
  Stamp open_snapshot();
  /// Until read_present(), reads see the values of the snapshot, and nothing may be written.
  /// Errors: stale.
  Status read_as_of(Stamp snapshot);
  void read_present() { earlier_ = nullptr; }

  /// The empty name is the value of a partition that is a single key.
  const Value& get(BytesView name) override;
  void put(BytesView name, Object entries) override;
  void disown(BytesView name) override;
  Bytes scan(NameRange range, std::size_t record_count, const Visitor& visit) override;
  std::size_t skip(NameRange& range, std::size_t count) override;
  const RecordOptions& options() const override { return source_.options; }
  WallTime wall() const override { return now_.wall; }
  std::uint64_t key_count() const override { return head_.keys.count; }
  void flush_keys() override;
  Bytes new_container_id() override;
  std::size_t savepoint() const override { return undo_.size(); }
  void roll_back(std::size_t savepoint) override;
  void note_work(std::size_t bytes) override { read_bytes_ += bytes; }
  bool is_exhausted() override;
  bool can_suspend() const override { return may_suspend_; }
  void suspend() override;
  void set_clock(ScriptClock* clock) override { clock_ = clock; }
  bool has_woken_waiter() const override { return has_woken_waiter_; }

  /// For a count that disagrees with the records.
  void change_key_count(std::int64_t change);
  /// Has the elements of a container erased. REQUIRES: no key refers to it.
  void discard_container(BytesView id) { add_marker(id, stamp(), Undoing::with_operation); }
  /// Erases the records of about this many flushed keys.
  void sweep(std::size_t record_count);
  /// Drops what has become obsolete in the head, if that is worth a proposal.
  void tidy();
  bool has_changes() const { return is_head_changed_ || !changed_.empty(); }
  /// Records that were examined or written, and the bytes of those that were examined.
  std::size_t record_count() const { return record_count_; }
  std::size_t read_bytes() const { return read_bytes_; }
  /// A measure of the time spent, in small records.
  std::size_t work() const { return record_count_ + (read_bytes_ + written_bytes_) / kUnitBytes; }
  /// An estimate of its operations' memory, for which all that they have read counts as kept.
  std::size_t held_bytes() const;
  bool is_in_script() const { return clock_ != nullptr; }
  std::size_t change_count() const { return changed_.size(); }
  std::size_t written_bytes() const { return written_bytes_; }
  /// By how much the present operation has made the effects grow, about.
  std::size_t operation_effect_bytes() const {
    return effect_bytes_ - std::min(effect_bytes_, start_.effect_bytes);
  }
  /// The stamp and the record of the head to propose. Ends the draft.
  std::pair<Stamp, Bytes> finish();
  /// Frees the records of a draft that has ended, in slices.
  void release();

 private:
  static constexpr std::size_t kUnitBytes = 1024;

  /// One write of the present operation, or a change of the KeyState.
  struct Undo {
    Bytes name;
    /// The record's earlier change, if there was one.
    std::optional<Value> before;
    std::unique_ptr<KeyState> keys_before;
  };
  /// The counts when the present operation began.
  struct Start {
    std::size_t record_count = 0;
    std::size_t work_bytes = 0;
    std::size_t effect_bytes = 0;
    std::size_t change_count = 0;
  };
  enum class Undoing : std::uint8_t { with_operation, never };

  bool is_flushed(BytesView name, const Value& value) const {
    return value.exists() && value.version < head_.keys.flushed_at && is_key(name);
  }
  Stamp take_stamp();
  /// Suspends the operation after a slice. `work` is what it has done without counting it.
  void pace(std::size_t work = 0) {
    uncounted_work_ += work;
    if (may_suspend_ && this->work() + uncounted_work_ >= slice_end_) suspend();
  }
  /// The number of live records that the draft has added to the range, less those removed.
  std::ptrdiff_t growth_in(const NameRange& range);
  /// Without a check of its expiry.
  Value& load(BytesView name);
  /// Stores the value, and a garbage marker if it replaces a container.
  void replace(BytesView name, Value value, Undoing undoing);
  void add_marker(BytesView id, Stamp version, Undoing undoing);
  void store(BytesView name, Value value, Undoing undoing);
  void count_change(BytesView name, const Value& before, const Value& after);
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
  std::vector<Undo> undo_;
  Start start_;
  std::uint64_t container_count_ = 0;
  std::function<bool(BytesView key)> key_observer_;
  bool has_woken_waiter_ = false;
  bool has_disputed_write_ = false;
  bool is_sweeping_ = false;
  bool is_exhausted_ = false;
  bool may_suspend_ = false;
  bool was_suspended_ = false;
  std::size_t slice_end_ = 0;
  std::size_t uncounted_work_ = 0;
  ScriptClock* clock_ = nullptr;
  const ValueMap* earlier_ = nullptr;
  Stamp stamp_ = 0;
  std::optional<Error> failure_;
  std::size_t record_count_ = 0;
  std::size_t read_bytes_ = 0;
  std::size_t written_bytes_ = 0;
  /// Of `changed_`.
  std::size_t effect_bytes_ = 0;
};

}  // namespace dynakv::strong
