#include "dynakv/domain/object/typed_editor.h"

#include <algorithm>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/hash_index.h"
#include "dynakv/domain/canary.h"

namespace dynakv {
namespace {

/// What a counter in a map counts towards the map's size.
constexpr std::size_t kCounterBytes = 8;
/// Up to this many names are found by linear search; the next lookup builds an index of all names.
constexpr std::size_t kSearchCountMax = 32;

BytesView name_of(const TypedStep& step) {
  return traits_of(step.kind).type == DataType::scalar ? BytesView() : step.name;
}

std::size_t size_of(const Cell& cell) {
  return cell.is_counter() ? kCounterBytes : cell.value.value_or(BytesView()).size();
}

bool is_present(const Cell& cell) { return cell.row != SIZE_MAX; }

}  // namespace

TypedEditor::TypedEditor(const TypedWriter& writer, const Object& object)
    : writer_(writer),
      table_(object),
      stored_count_(table_.rows.size()),
      unused_dot_(writer.next_dot()),
      actor_(unused_dot_.actor) {
  if (!table_.periods.empty()) enter_period();
  newest_stamp_ = stamp_;
  type_ = table_.type();
  for (std::size_t i = 0; i < stored_count_; ++i) index_row(i);
  // A hidden type or a leftover deadline must not reappear later.
  const DataType shown = type_;
  erase_data([&](const EntryRow& row) {
    return row.is_lapsed ? is_erasable(row.period) : row.entry.type != shown && !row.is_stub();
  });
  erase_unused_deadlines();
  is_disputed_ = is_disputed_ && exists();
}

void TypedEditor::enter_period() {
  const auto& periods = table_.periods;
  for (const EntryRow& row : table_.rows) {
    if (row.stands_for_data()) period_ = std::max(period_, row.period);
  }
  while (period_ < periods.size() && periods[period_].has_passed_by(writer_.wall.milliseconds)) {
    ++period_;
  }
  is_disputed_ = period_ < periods.size() && writer_.wall.is_disputed(periods[period_].deadline_ms);
  if (period_ > 0) stamp_ = std::max(stamp_, periods[period_ - 1].end);
  for (EntryRow& row : table_.rows) {
    row.is_lapsed = row.entry.kind != EntryKind::mark && row.period != period_;
    if (row.is_lapsed && row.entry.kind == EntryKind::deadline) {
      row.is_erased = row.period > period_ || is_erasable(row.period);
    }
  }
}

bool TypedEditor::is_erasable(std::uint32_t period) const {
  if (!writer_.erasable_until_ms || canary(DomainCanary::stale_write_erases_expired)) return true;
  const bool is_surplus = period > 0 && period + kHiddenPeriodsMax <= period_;
  const Period& expired = table_.periods[period];
  // Only a deadline's entry can keep a period hidden.
  return is_surplus || expired.is_converted || expired.has_passed_by(*writer_.erasable_until_ms);
}

HybridTime TypedEditor::start_of_period() const {
  if (!writer_.erasable_until_ms || canary(DomainCanary::new_deadline_revives_expired)) return {};
  HybridTime start = stamp_;
  for (const EntryRow& row : table_.rows) {
    if (!row.is_live() || row.entry.kind == EntryKind::mark) continue;
    start = std::min(start, row.entry.kind == EntryKind::deadline ? row.since : row.written_at);
  }
  return start;
}

std::optional<Cell> TypedEditor::find(BytesView name) {
  if (has_all_names_ && !named_.contains(name)) return std::nullopt;
  const Cell cell = cell_of(name);
  return is_present(cell) ? std::optional(cell) : std::nullopt;
}

std::map<BytesView, Cell> TypedEditor::cells() const {
  return exists() ? table_.cells(type_) : std::map<BytesView, Cell>();
}

std::size_t TypedEditor::size() const {
  HashIndex<const EntryRow*> distinct;
  distinct.reserve(data_count_);
  std::size_t count = 0;
  for (const EntryRow& row : table_.rows) {
    if (!row.is_live() || row.entry.type == DataType::none) continue;
    const std::uint64_t hash = hash64(row.entry.name);
    const auto is_same = [&row](const EntryRow* it) { return it->entry.name == row.entry.name; };
    if (distinct.find(hash, is_same) != nullptr) continue;
    distinct.insert(hash, &row);
    ++count;
  }
  return count;
}

ShortList<std::size_t>& TypedEditor::rows_of(BytesView name) {
  if (const auto at = named_.find(name); at != named_.end()) return at->second;
  if (has_all_names_) return named_[Bytes(name)];
  has_all_names_ = named_.size() >= kSearchCountMax;
  if (has_all_names_) named_.clear();
  for (std::size_t i = 0; i < table_.rows.size(); ++i) {
    const EntryRow& row = table_.rows[i];
    if (row.is_erased || row.entry.type == DataType::none) continue;
    if (has_all_names_ || row.entry.name == name) named_[Bytes(row.entry.name)].push_back(i);
  }
  return named_[Bytes(name)];
}

Status TypedEditor::check(TypedCondition condition) const {
  const auto failed = [](const char* why) { return fail(ErrorCode::condition_failed, why); };
  const auto is_unseen = [this](const EntryRow& row) {
    return row.is_live() && row.entry.kind != EntryKind::mark && !is_seen(row);
  };
  // The condition has held for an earlier attempt, whose result is still here.
  const auto is_own_result = [this](const EntryRow& row) { return row.is_live() && is_own(row); };
  if (condition == TypedCondition::none || std::ranges::any_of(table_.rows, is_own_result))
    return {};
  if (condition == TypedCondition::if_absent && exists()) {
    return failed("the key already has a value, and if_absent was set");
  }
  if (condition == TypedCondition::if_present && !exists()) return failed("the key has no value");
  if (condition == TypedCondition::if_unchanged && std::ranges::any_of(table_.rows, is_unseen)) {
    return failed("the key has a value that the context does not cover; read it and try again");
  }
  if (condition == TypedCondition::if_unchanged && lacks_observed_entry()) {
    return fail(removed_since_read());
  }
  return {};
}

Result<std::int64_t> TypedEditor::apply(const TypedStep& step) {
  const bool depends_on_clock =
      (is_disputed_ && step.kind != StepKind::put && step.kind != StepKind::clear) ||
      (step.kind == StepKind::expire_at && writer_.wall.is_disputed(step.number));
  if (depends_on_clock && !canary(DomainCanary::disputed_deadline_is_used)) {
    return fail(disputed_expiry_error());
  }
  const DataType type = traits_of(step.kind).type;
  if (type != DataType::none && exists() && type != type_) {
    return fail(wrong_type_error(type_, type));
  }
  switch (step.kind) {
    case StepKind::clear:
      if (!writer_.clears_only_seen) return clear(false);
      if (const Status marked = mark_observed_subtotals(); !marked) return fail(marked.error());
      return clear(true);
    case StepKind::put:
      return put(step);
    case StepKind::increment:
    case StepKind::increment_field:
      return increment(type, step);
    case StepKind::add_member:
      return add_member(step.name);
    case StepKind::put_field:
      return put_field(step);
    case StepKind::remove_member:
    case StepKind::remove_field:
      return remove(step.name);
    case StepKind::expire_in:
      return set_deadline(std::max<std::int64_t>(writer_.wall.deadline_after(step.number), 1));
    case StepKind::expect_entries:
      if (std::cmp_equal(data_count_, step.number)) return 0;
      return fail(ErrorCode::condition_failed, "the key has changed since it was read");
    case StepKind::expire_at:
      break;
  }
  return set_deadline(step.number);
}

Status TypedEditor::check_size() const {
  if (!has_grown_ || type_ == DataType::scalar) return {};
  // Concurrent entries for one name count once, but most objects are far below the limits.
  std::size_t bytes = 0;
  for (const EntryRow& row : table_.rows) {
    if (row.is_live()) bytes += row.entry.name.size() + row.entry.value.size() + kCounterBytes;
  }
  if (data_count_ <= kTypedCountMax && bytes <= kTypedBytesMax) return {};
  const std::map<BytesView, Cell> cells = table_.cells(type_);
  bytes = 0;
  for (const auto& [name, cell] : cells) bytes += name.size() + size_of(cell);
  if (cells.size() <= kTypedCountMax && bytes <= kTypedBytesMax) return {};
  return fail(typed_limit_error());
}

void TypedEditor::commit(Object& object) {
  drop_finished_marks();
  std::vector<bool> erased(stored_count_);
  std::vector<Sibling> added;
  for (std::size_t i = 0; i < table_.rows.size(); ++i) {
    const EntryRow& row = table_.rows[i];
    if (i < stored_count_) {
      erased[i] = row.is_erased;
    } else if (!row.is_erased) {
      const bool is_deadline = row.entry.kind == EntryKind::deadline;
      Bytes content_type = is_deadline ? encode_deadline_times(row) : Bytes(row.content_type);
      added.push_back(
          {row.dot,
           {encode_entry(row.entry), std::move(content_type), row.written_at, 0, row.write_id}});
    }
  }
  object.edit(erased, std::move(added));
}

bool TypedEditor::is_seen(const EntryRow& row) const {
  return writer_.seen != nullptr && writer_.seen->covers(row.dot);
}

bool TypedEditor::is_own(const EntryRow& row) const {
  return writer_.write_id != 0 && write_of(row.write_id) == write_of(writer_.write_id);
}

bool TypedEditor::lacks_observed_entry() const {
  if (writer_.observed == nullptr || canary(DomainCanary::condition_misses_delete)) return false;
  if (data_count_ < writer_.observed->entry_count) return true;
  const auto stored = std::span(table_.rows).first(stored_count_);
  return std::ranges::any_of(writer_.observed->live, [&](const Dot& dot) {
    const auto at = std::ranges::lower_bound(stored, dot, {}, &EntryRow::dot);
    return at == stored.end() || at->dot != dot || !at->is_live();
  });
}

Status TypedEditor::mark_observed_subtotals() {
  if (canary(DomainCanary::delete_spares_continued_run)) return {};
  const Observation* observed = writer_.observed;
  for (std::size_t i = 0; i < stored_count_; ++i) {
    const EntryRow& row = table_.rows[i];
    if (!row.is_live() || row.entry.kind != EntryKind::subtotal || is_seen(row)) continue;
    if (writer_.seen == nullptr || !writer_.seen->covers(row.entry.run)) continue;
    if (observed == nullptr || !observed->subtotals) {
      return fail(ErrorCode::condition_failed,
                  "a counter has changed since this context was made, and the context does not "
                  "record its value; nothing was deleted; use the context of a new read, or "
                  "delete without a context");
    }
    const auto seen = observed->subtotals->find(row.entry.run);
    if (seen == observed->subtotals->end()) continue;
    const EntryRow* newest = table_.newest_mark(row.entry.run);
    if (newest != nullptr && newest->entry.seen >= seen->second.seen) continue;
    erase_marks_of(row.entry.run);
    add(seen->second);
  }
  return {};
}

void TypedEditor::erase_marks_of(const Dot& run) {
  for (auto [at, end] = table_.marks.equal_range(run); at != end; ++at) {
    table_.rows[at->second].is_erased = true;
  }
}

void TypedEditor::index_row(std::size_t index) {
  if (table_.rows[index].is_lapsed) return;
  const Entry& entry = table_.rows[index].entry;
  if (entry.kind == EntryKind::deadline) deadlines_.push_back(index);
  if (entry.type == DataType::none) return;
  newest_stamp_ = std::max(newest_stamp_, table_.rows[index].written_at);
  ++data_count_;
  if (has_all_names_ || named_.contains(entry.name)) rows_of(entry.name).push_back(index);
}

Cell TypedEditor::cell_of(BytesView name) {
  ShortList<std::size_t>& indices = rows_of(name);
  const auto is_erased = [this](std::size_t index) { return table_.rows[index].is_erased; };
  indices.erase(std::remove_if(indices.begin(), indices.end(), is_erased), indices.end());
  Cell cell;
  for (const std::size_t index : indices) {
    if (!table_.rows[index].is_lapsed) table_.add_to(cell, index);
  }
  return cell;
}

void TypedEditor::add(Entry entry, BytesView content_type) {
  const Dot dot = unused_dot_.counter != 0 ? std::exchange(unused_dot_, {}) : writer_.next_dot();
  DYNAKV_CHECK(dot.actor == actor_);
  if (entry.kind == EntryKind::subtotal && entry.run.counter == 0) entry.run = dot;
  const std::size_t index = table_.rows.size();
  // A subtotal or mark also stands for what other writes did, so no retry may void it.
  const bool is_shared = entry.kind == EntryKind::subtotal || entry.kind == EntryKind::mark;
  table_.rows.push_back({entry, dot, stamp_, content_type, 0, is_shared ? 0 : writer_.write_id});
  if (entry.kind == EntryKind::mark) table_.marks.emplace(entry.run, index);
  if (entry.type != DataType::none) type_ = entry.type;
  index_row(index);
}

void TypedEditor::erase(std::size_t index) {
  EntryRow& row = table_.rows[index];
  if (std::exchange(row.is_erased, true)) return;
  if (!row.is_hidden()) --data_count_;
  if (row.entry.kind != EntryKind::subtotal) return;
  const Entry mark = row.reset_mark();
  erase_marks_of(mark.run);
  if (mark.run.actor != actor_ && !canary(DomainCanary::reset_leaves_no_marks)) add(mark);
}

template <typename Predicate>
void TypedEditor::erase_data(Predicate is_chosen) {
  // erase() appends marks, which invalidates iterators.
  const std::size_t count = table_.rows.size();
  for (std::size_t i = 0; i < count; ++i) {
    if (table_.rows[i].stands_for_data() && is_chosen(table_.rows[i])) erase(i);
  }
}

bool TypedEditor::erase_named(BytesView name) {
  const bool was_present = is_present(cell_of(name));
  for (const std::size_t index : rows_of(name)) erase(index);
  return was_present;
}

bool TypedEditor::replace_named(const Entry& entry) {
  bool is_new = true;
  bool is_repeated = false;
  for (const std::size_t index : rows_of(entry.name)) {
    const EntryRow& row = table_.rows[index];
    if (!row.is_live()) continue;
    is_new = is_new && is_own(row) && (row.write_id & kNewName) != 0;
    is_repeated = is_repeated || index >= stored_count_;
  }
  erase_named(entry.name);
  add(entry);
  if (is_new && writer_.write_id != 0) table_.rows.back().write_id |= kNewName;
  has_grown_ = has_grown_ || is_new;
  return is_new && !is_repeated;
}

void TypedEditor::erase_deadlines() {
  for (const std::size_t index : deadlines_) table_.rows[index].is_erased = true;
  deadlines_.clear();
}

void TypedEditor::erase_unused_deadlines() {
  // The entry of a stub may still return, and must not be permanent then.
  const auto is_live_stub = [](const EntryRow& row) { return row.is_stub() && row.is_live(); };
  if (exists() || deadlines_.empty() || std::ranges::any_of(table_.rows, is_live_stub)) return;
  erase_deadlines();
}

std::int64_t TypedEditor::clear(bool only_seen) {
  const bool existed = exists();
  if (canary(DomainCanary::reset_erases_older_marks)) {
    for (const auto& [run, index] : table_.marks) table_.rows[index].is_erased = true;
  }
  erase_data([&](const EntryRow& row) { return !only_seen || is_seen(row); });
  is_disputed_ = is_disputed_ && exists();
  erase_unused_deadlines();
  return existed ? 1 : 0;
}

std::int64_t TypedEditor::put(const TypedStep& step) {
  const HybridTime origin = origin_of_put();
  const std::int64_t existed = clear(false);
  add({.kind = EntryKind::value, .type = DataType::scalar, .value = step.value}, step.name);
  // The value replaces every period, so it extends any deadline that it has not seen. Without an
  // entry, a concurrent deadline for the replaced value would apply to this one.
  for (EntryRow& row : table_.rows) {
    if (row.entry.kind == EntryKind::deadline) row.is_erased = true;
  }
  add({.kind = EntryKind::deadline});
  table_.rows.back().origin = origin;
  return existed;
}

HybridTime TypedEditor::origin_of_put() const {
  if (!writer_.erasable_until_ms) return {};
  HybridTime origin = kEndOfTime;
  bool has_deadline = false;
  // This includes what the constructor has erased, which another replica may still hold.
  for (const EntryRow& row : std::span(table_.rows).first(stored_count_)) {
    if (row.stands_for_data()) origin = std::min(origin, row.written_at);
    if (row.entry.kind != EntryKind::deadline) continue;
    origin = std::min(origin, row.origin);
    has_deadline = true;
  }
  return has_deadline || origin == kEndOfTime ? origin : HybridTime{};
}

Result<std::int64_t> TypedEditor::increment(DataType type, const TypedStep& step) {
  const BytesView name = name_of(step);
  const Cell cell = cell_of(name);
  const std::optional<Total> before = cell.number();
  if (!before) {
    return fail(ErrorCode::not_an_integer,
                std::string(type == DataType::map ? "the field" : "the key") +
                    " holds a value that is not a 64-bit decimal integer; replace or delete it");
  }
  const Total after = *before + step.number;
  if (after != saturated(after)) {
    return fail(ErrorCode::overflow,
                "the result would not fit a signed 64-bit integer; nothing was changed");
  }
  Entry subtotal{.kind = EntryKind::subtotal, .type = type, .name = name, .total = step.number};
  for (const std::size_t index : rows_of(name)) {
    EntryRow& row = table_.rows[index];
    if (row.entry.kind != EntryKind::subtotal || row.dot.actor != actor_ || row.is_lapsed) continue;
    subtotal.run = row.entry.run;
    subtotal.total += row.entry.total;
    row.is_erased = true;
    --data_count_;
    break;
  }
  if (canary(DomainCanary::increment_folds_mark)) {
    if (const EntryRow* mark = table_.newest_mark(subtotal.run)) {
      subtotal.total -= mark->entry.total;
      subtotal.run = {};
    }
  }
  has_grown_ = has_grown_ || !is_present(cell);
  add(subtotal);
  return saturated(after);
}

// The new dot makes the add survive a concurrent removal of the old one.
std::int64_t TypedEditor::add_member(BytesView member) {
  if (canary(DomainCanary::present_member_gets_no_dot) && is_present(cell_of(member))) return 0;
  return replace_named({.kind = EntryKind::member, .type = DataType::set, .name = member}) ? 1 : 0;
}

std::int64_t TypedEditor::put_field(const TypedStep& step) {
  has_grown_ = has_grown_ || step.value.size() > size_of(cell_of(step.name));
  const Entry field{EntryKind::value, DataType::map, step.name, step.value};
  return replace_named(field) ? 1 : 0;
}

std::int64_t TypedEditor::remove(BytesView name) {
  const bool was_present = erase_named(name);
  erase_unused_deadlines();
  return was_present ? 1 : 0;
}

std::int64_t TypedEditor::set_deadline(std::int64_t deadline_ms) {
  if (!exists()) return 0;
  const HybridTime since = start_of_period();
  HybridTime origin = deadlines_.empty() ? HybridTime{} : kEndOfTime;
  for (const std::size_t index : deadlines_) origin = std::min(origin, table_.rows[index].origin);
  erase_deadlines();
  add({.kind = EntryKind::deadline, .deadline_ms = deadline_ms});
  table_.rows.back().since = since;
  table_.rows.back().origin = origin;
  // It applies to every entry that it has seen, also to one from a clock that is ahead.
  if (deadline_ms != 0) table_.rows.back().written_at = newest_stamp_;
  return 1;
}

void TypedEditor::drop_finished_marks() {
  if (table_.marks.empty()) return;
  std::set<Dot> live_runs;
  for (const EntryRow& row : table_.rows) {
    if (!row.is_erased && row.entry.kind == EntryKind::subtotal) live_runs.insert(row.entry.run);
  }
  for (const auto& [run, index] : table_.marks) {
    const bool may_drop = run.actor == actor_ ||
                          (canary(DomainCanary::any_node_drops_marks) && index < stored_count_);
    if (may_drop && !live_runs.contains(run)) table_.rows[index].is_erased = true;
  }
}

Result<StepResults> apply_operation(const TypedOperation& operation, const TypedWriter& writer,
                                    Object& object) {
  DYNAKV_CHECK(object.kind() == ObjectKind::crdt);
  TypedEditor editor(writer, object);
  if (const Status met = editor.check(operation.condition); !met) return fail(met.error());
  StepResults results;
  results.reserve(operation.steps.size());
  for (const TypedStep& step : operation.steps) {
    const Result<std::int64_t> result = editor.apply(step);
    if (!result) return fail(result.error());
    results.push_back(*result);
  }
  if (const Status fits = editor.check_size(); !fits) return fail(fits.error());
  editor.commit(object);
  return results;
}

}  // namespace dynakv
