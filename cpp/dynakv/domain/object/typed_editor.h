// Reads and changes an object of a `crdt` bucket (docs/internals/data-types.md).
//
// Beyond the rules on that page:
// - An increment continues its run, and never folds a mark into a new run: a concurrent reset would
//   then miss the older increments. A new mark replaces older marks of its run only.
// - Only a run's own actor, or a reap round, drops a mark that has no subtotal. In a healthy
//   cluster one actor makes all increments and resets, so no mark is ever written. Subtotals of
//   retired actors stay until the next reset.
// - A plain put writes a deadline even if it is "never", so that it cannot inherit a concurrent
//   one.
// - A write first erases entries of a hidden type, and deadlines without data that have not passed.
// - When a key starts anew, its deadline and older entries *lapse* for every reader, but stay
//   stored. A deadline's own timestamp is at least that of every entry it saw, so a fast clock
//   cannot exempt one. A run that continues across an unseen deadline keeps its whole total.
// - A delete by context leaves a mark for each run that has continued since the read. The run's
//   total at that time exists only in the client's context token (observation.h), because old
//   subtotals on the nodes would have no bound. Without that total, the delete is refused.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/object/typed_value.h"

namespace dynakv {

/// The node that applies an operation.
struct TypedWriter {
  WallTime wall;
  /// Returns ascending fresh dots of one actor, at least one of which is drawn and not all of which
  /// are used. REQUIRES: the object includes every earlier event of that actor for its key.
  std::function<Dot()> next_dot;
  /// The client's context, for if_unchanged.
  const Context* seen = nullptr;
  /// A clear step spares the entries that `seen` does not cover.
  bool clears_only_seen = false;
  /// What the client saw together with `seen`.
  const Observation* observed = nullptr;
  /// Set if another replica may have extended a deadline that has passed here. What has expired
  /// then stays hidden, unless it had expired by this Unix time. Otherwise all of it is erased.
  std::optional<std::int64_t> erasable_until_ms;
  /// For the values, members and deadlines that it writes; 0 unless its attempts are numbered.
  std::uint64_t write_id = 0;
};

/// How many expired periods of a key stay hidden: the oldest one, and the newest ones.
inline constexpr std::uint32_t kHiddenPeriodsMax = 4;

/// Records the changes of one operation beside the object, so that a failed step changes nothing.
/// Its reads see the steps so far.
class TypedEditor {
 public:
  /// REQUIRES: the object is of the kind crdt; both arguments outlive the editor.
  TypedEditor(const TypedWriter& writer, const Object& object);

  /// None if the key is absent, deleted or expired.
  DataType type() const { return exists() ? type_ : DataType::none; }
  /// 0 = never.
  std::int64_t expires_at_ms() const { return exists() ? table_.deadline_ms() : 0; }
  /// A scalar's cell has the empty name.
  std::optional<Cell> find(BytesView name);
  std::map<BytesView, Cell> cells() const;
  /// The number of cells.
  std::size_t size() const;
  BytesView content_type_of(const Cell& cell) const { return table_.rows[cell.row].content_type; }
  /// The values, members and subtotals behind the cells.
  std::size_t entry_count() const { return data_count_; }

  Status check(TypedCondition condition) const;
  /// REQUIRES: the step's bytes outlive the editor.
  Result<std::int64_t> apply(const TypedStep& step);
  Status check_size() const;
  /// Invalidates this editor, whose rows refer to the object.
  void commit(Object& object);

 private:
  bool exists() const { return data_count_ > 0; }
  /// Chooses the period in which this operation writes, and hides or erases the others.
  void enter_period();
  /// Whether the entries of a period before this operation's are erased.
  bool is_erasable(std::uint32_t period) const;
  /// What a new deadline gets as EntryRow::since.
  HybridTime start_of_period() const;
  /// The rows of one member or field; some may be hidden, or have been erased since.
  ShortList<std::size_t>& rows_of(BytesView name);
  bool is_seen(const EntryRow& row) const;
  /// This attempt has written it, or an earlier one of the same write.
  bool is_own(const EntryRow& row) const;
  bool lacks_observed_entry() const;
  /// A delete by context must remove the part that it saw of each run that has continued since.
  Status mark_observed_subtotals();
  void erase_marks_of(const Dot& run);
  void index_row(std::size_t index);
  Cell cell_of(BytesView name);
  /// A subtotal without a run starts one.
  void add(Entry entry, BytesView content_type = {});
  /// Erases a value, member, subtotal or stub. Another actor may be continuing its run
  /// concurrently, so its subtotal leaves a mark.
  void erase(std::size_t index);
  template <typename Predicate>
  void erase_data(Predicate is_chosen);
  /// Replaces the entries of a member or field. Returns whether the write has added its name.
  bool replace_named(const Entry& entry);
  /// Erases hidden entries too. Returns whether the name was present.
  bool erase_named(BytesView name);
  void erase_deadlines();
  void erase_unused_deadlines();
  std::int64_t clear(bool only_seen);
  std::int64_t put(const TypedStep& step);
  /// See EntryRow::origin.
  HybridTime origin_of_put() const;
  Result<std::int64_t> increment(DataType type, const TypedStep& step);
  std::int64_t add_member(BytesView member);
  std::int64_t put_field(const TypedStep& step);
  std::int64_t remove(BytesView name);
  std::int64_t set_deadline(std::int64_t deadline_ms);
  /// Only a run's own actor knows that a run without a subtotal will not continue.
  void drop_finished_marks();

  const TypedWriter& writer_;
  EntryTable table_;
  /// The rows beyond these are new.
  const std::size_t stored_count_;
  /// Drawn first to learn the actor; zero once it is used.
  Dot unused_dot_;
  const ActorId actor_;
  /// Meaningful while exists().
  DataType type_ = DataType::none;
  /// Values, members and subtotals that are neither erased nor hidden.
  std::size_t data_count_ = 0;
  /// The rows of the names that were asked for, or of all.
  std::map<Bytes, ShortList<std::size_t>, std::less<>> named_;
  bool has_all_names_ = false;
  /// Those that are not hidden.
  ShortList<std::size_t> deadlines_;
  std::uint32_t period_ = 0;
  /// Of new entries: this writer's clock, unless that is still in an earlier period.
  HybridTime stamp_ = HybridTime::from_wall(writer_.wall);
  /// The latest of that and of all data.
  HybridTime newest_stamp_;
  bool has_grown_ = false;
  /// The data has expired by some clocks only, so it can only be replaced or deleted.
  bool is_disputed_ = false;
};

/// REQUIRES: the object is of the kind crdt.
/// Errors: condition_failed, wrong_type, not_an_integer, overflow, value_too_large;
/// disputed_expiry_error(). The object is unchanged then.
Result<StepResults> apply_operation(const TypedOperation& operation, const TypedWriter& writer,
                                    Object& object);

}  // namespace dynakv
