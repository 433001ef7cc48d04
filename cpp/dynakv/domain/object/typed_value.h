// Reads the entries of a `crdt` object as a plain value, a counter, a set or a map.
//
// Everything here refers to the bytes of the object, which must outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "dynakv/base/short_list.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

/// Only a hostile timestamp can be the last one.
inline constexpr HybridTime kEndOfTime{UINT64_MAX};

/// An entry with the metadata of its sibling.
struct EntryRow {
  Entry entry;
  Dot dot;
  HybridTime written_at;
  BytesView content_type;
  /// Set only on a value that was converted from another kind of object.
  std::int64_t expires_at_ms = 0;
  std::uint64_t write_id = 0;
  bool is_erased = false;
  /// It belongs to another period than the newest data, so it is hidden whatever the reader's
  /// clock shows.
  bool is_lapsed = false;
  /// An index into EntryTable::periods, or their count for what was written after the last one.
  std::uint32_t period = 0;
  /// Of a deadline: it does not extend a deadline that had passed by this time.
  HybridTime since;
  /// Of a plain value's deadline: when the oldest of the values was written that it has replaced,
  /// directly or not. It is kEndOfTime for a key's first value, and zero if it is unknown.
  HybridTime origin;

  bool is_live() const { return !is_erased && !is_lapsed; }
  bool is_stub() const { return entry.kind == EntryKind::stub; }
  /// It is a value, member or subtotal, or a stub.
  bool stands_for_data() const { return entry.type != DataType::none || is_stub(); }
  /// No reader sees it, whatever its clock shows.
  bool is_hidden() const { return is_lapsed || is_stub(); }
  /// The mark that removes this subtotal from its run.
  Entry reset_mark() const {
    return {.kind = EntryKind::mark, .run = entry.run, .seen = dot.counter, .total = entry.total};
  }
  bool is_newer_than(const EntryRow& other) const {
    return written_at != other.written_at ? written_at > other.written_at : dot > other.dot;
  }
};

/// The merged content of a scalar, of one field of a map, or of one member of a set.
struct Cell {
  /// The newest of the concurrent values, if there is any.
  std::optional<BytesView> value;
  /// The sum of the increments that no reset removed, if there is any.
  std::optional<Total> increments;
  /// Index of the value's row, or else of the newest row.
  std::size_t row = SIZE_MAX;

  /// The value plus the increments. Nothing if the value is not an integer.
  std::optional<Total> number() const;
  bool is_counter() const { return increments.has_value() && number().has_value(); }
  /// A counter in decimal, otherwise the value.
  Bytes text() const;
};

/// The time for which a key lives under one deadline and its extensions.
struct Period {
  /// 0 = never.
  std::int64_t deadline_ms = 0;
  /// The lowest timestamp of what is written after the deadline has passed.
  HybridTime end;
  /// The deadline is that of converted values, and has no entry of its own.
  bool is_converted = false;

  bool has_passed_by(std::int64_t time_ms) const {
    return deadline_ms != 0 && deadline_ms <= time_ms;
  }
};

/// The content type of a deadline's sibling: `since:u64`, or else `0:u8 [origin:u64]`, or nothing.
Bytes encode_deadline_times(const EntryRow& deadline);

/// The decoded entries of one object.
class EntryTable {
 public:
  /// REQUIRES: the object is absent or has entries.
  explicit EntryTable(const Object& object);

  /// The type of the newest entry; entries of other types are hidden.
  DataType type() const;
  /// The latest of the concurrent deadlines; 0 = never.
  std::int64_t deadline_ms() const;
  /// Never for a `strong` object: only its proposer decides that it has expired.
  bool is_expired(WallTime wall) const;
  /// The run's mark that has seen the most; null if it has none.
  const EntryRow* newest_mark(const Dot& run) const;
  /// Merges the value, member or subtotal in row `index` into its cell.
  void add_to(Cell& cell, std::size_t index) const;
  /// The cells of one type by member or field. A scalar's cell has the empty name.
  std::map<BytesView, Cell> cells(DataType of_type) const;

  /// Begins with the object's siblings, in their order.
  std::vector<EntryRow> rows;
  /// The indices of the marks, by run.
  std::multimap<Dot, std::size_t> marks;
  /// Oldest first. Empty if the key has no deadline.
  ShortList<Period> periods;

 private:
  void find_periods();
  /// Entries that were written after a deadline had passed start the key anew, so that deadline and
  /// the entries before it lapse.
  void mark_lapsed();

  bool is_strong_;
};

/// What a reader sees of an object.
struct TypedValue {
  /// None if the key is absent, deleted or expired.
  DataType type = DataType::none;
  std::map<BytesView, Cell> cells;
  /// 0 = never.
  std::int64_t expires_at_ms = 0;
  /// Of a plain value.
  BytesView content_type;
  /// The values, members and subtotals behind the cells.
  std::size_t entry_count = 0;

  /// "value", "counter", "set" or "map"; empty for no type.
  std::string_view type_name() const;
};

/// REQUIRES: the object is absent or has entries.
TypedValue read_typed(const Object& object, WallTime wall);
TypedValue read_typed(const Object&&, WallTime) = delete;

/// Erases the marks that no reader uses: those without a subtotal, and those older than another of
/// their run. REQUIRES: every replica holds exactly this object or nothing (Reaper).
void drop_unused_marks(Object& object);
/// Erases the stubs and the entries that have lapsed, and returns their number. REQUIRES: the same,
/// or the result is only for a reader.
std::size_t drop_hidden_entries(Object& object);

}  // namespace dynakv
