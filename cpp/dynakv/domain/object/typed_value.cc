#include "dynakv/domain/object/typed_value.h"

#include <algorithm>
#include <set>
#include <string>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/check.h"
#include "dynakv/domain/canary.h"

namespace dynakv {
namespace {

std::int64_t later_deadline(const std::optional<std::int64_t>& so_far, std::int64_t deadline_ms) {
  if (!so_far) return deadline_ms;
  return *so_far == 0 || deadline_ms == 0 ? 0 : std::max(*so_far, deadline_ms);
}

Period period_until(std::int64_t deadline_ms, HybridTime set_at) {
  // A deadline in the past takes effect when it is set.
  const HybridTime after{std::min(set_at.packed, kEndOfTime.packed - 1) + 1};
  return {deadline_ms,
          deadline_ms == 0 ? kEndOfTime : std::max(HybridTime::from_wall({deadline_ms}), after)};
}

void decode_deadline_times(EntryRow& deadline) {
  ByteReader in(deadline.content_type);
  if (deadline.content_type.size() == sizeof(std::uint64_t)) {
    deadline.since = {in.fixed<std::uint64_t>()};
  } else if (deadline.content_type.starts_with('\0')) {
    in.fixed<std::uint8_t>();
    const HybridTime origin = in.finished() ? kEndOfTime : HybridTime{in.fixed<std::uint64_t>()};
    if (in.finished()) deadline.origin = origin;
  }
}

}  // namespace

Bytes encode_deadline_times(const EntryRow& deadline) {
  Bytes encoded;
  ByteWriter out(encoded);
  if (deadline.since != HybridTime{}) {
    out.fixed(deadline.since.packed);
  } else if (deadline.origin != HybridTime{}) {
    out.fixed(std::uint8_t{0});
    if (deadline.origin != kEndOfTime) out.fixed(deadline.origin.packed);
  }
  return encoded;
}

std::optional<Total> Cell::number() const {
  const std::optional<std::int64_t> base = value ? parse_integer(*value) : 0;
  if (!base) return std::nullopt;
  return *base + increments.value_or(0);
}

Bytes Cell::text() const {
  const std::optional<Total> sum = increments ? number() : std::nullopt;
  return sum ? std::to_string(saturated(*sum)) : Bytes(value.value_or(BytesView()));
}

EntryTable::EntryTable(const Object& object) : is_strong_(object.kind() == ObjectKind::strong) {
  constexpr std::size_t kUsualAdditions = 2;
  rows.reserve(object.siblings().size() + kUsualAdditions);
  for (const Sibling& sibling : object.siblings()) {
    const Payload& payload = sibling.payload;
    const std::optional<Entry> entry = decode_entry(payload.value);
    DYNAKV_CHECK(entry.has_value());
    rows.push_back({entry.value_or(Entry{}), sibling.dot, payload.written_at, payload.content_type,
                    payload.expires_at_ms, payload.write_id});
    EntryRow& added = rows.back();
    if (added.entry.kind == EntryKind::mark) marks.emplace(added.entry.run, rows.size() - 1);
    if (added.entry.kind == EntryKind::deadline) decode_deadline_times(added);
  }
  find_periods();
  if (!periods.empty() && !canary(DomainCanary::deadline_takes_later_writes)) mark_lapsed();
}

void EntryTable::find_periods() {
  ShortList<const EntryRow*> deadlines;
  const EntryRow* converted = nullptr;
  for (const EntryRow& row : rows) {
    if (row.entry.kind == EntryKind::deadline) deadlines.push_back(&row);
    if (row.expires_at_ms != 0 && (converted == nullptr || row.is_newer_than(*converted))) {
      converted = &row;
    }
  }
  const HybridTime converted_at = converted != nullptr ? converted->written_at : HybridTime{};
  if (deadlines.empty() && converted != nullptr) {
    periods.push_back(period_until(deadline_ms(), converted_at));
    periods.back().is_converted = true;
  }
  std::ranges::sort(deadlines, {}, &EntryRow::since);
  for (const EntryRow* row : deadlines) {
    const Period own =
        period_until(row->entry.deadline_ms, std::max({row->written_at, row->since, converted_at}));
    if (periods.empty() || row->since >= periods.back().end) {
      periods.push_back(own);
    } else {
      Period& last = periods.back();
      last = {later_deadline(last.deadline_ms, own.deadline_ms), std::max(last.end, own.end)};
    }
  }
}

void EntryTable::mark_lapsed() {
  std::uint32_t newest = 0;
  for (EntryRow& row : rows) {
    if (row.entry.kind == EntryKind::mark) continue;
    const bool is_data = row.stands_for_data();
    const HybridTime at = is_data ? row.written_at : row.since;
    if (at < periods.front().end) continue;
    const auto period = std::ranges::upper_bound(periods, at, {}, &Period::end);
    row.period = static_cast<std::uint32_t>(period - periods.begin());
    if (is_data) newest = std::max(newest, row.period);
  }
  if (newest == 0 && periods.size() == 1) return;
  for (EntryRow& row : rows) {
    row.is_lapsed = row.entry.kind != EntryKind::mark && row.period != newest;
  }
}

DataType EntryTable::type() const {
  const EntryRow* newest = nullptr;
  for (const EntryRow& row : rows) {
    if (!row.is_live() || row.entry.type == DataType::none) continue;
    if (newest == nullptr || row.is_newer_than(*newest)) newest = &row;
  }
  return newest == nullptr ? DataType::none : newest->entry.type;
}

std::int64_t EntryTable::deadline_ms() const {
  std::optional<std::int64_t> of_deadlines;
  std::optional<std::int64_t> of_data;
  for (const EntryRow& row : rows) {
    if (!row.is_live()) continue;
    if (row.entry.kind == EntryKind::deadline) {
      of_deadlines = later_deadline(of_deadlines, row.entry.deadline_ms);
    } else if (row.entry.kind == EntryKind::value) {
      of_data = later_deadline(of_data, row.expires_at_ms);
    }
  }
  return of_deadlines.value_or(of_data.value_or(0));
}

bool EntryTable::is_expired(WallTime wall) const {
  const std::int64_t deadline = deadline_ms();
  return deadline != 0 && deadline <= wall.milliseconds && !is_strong_;
}

const EntryRow* EntryTable::newest_mark(const Dot& run) const {
  const EntryRow* newest = nullptr;
  for (auto [at, end] = marks.equal_range(run); at != end; ++at) {
    const EntryRow& mark = rows[at->second];
    if (!mark.is_erased && (newest == nullptr || mark.entry.seen > newest->entry.seen)) {
      newest = &mark;
    }
  }
  return newest;
}

void EntryTable::add_to(Cell& cell, std::size_t index) const {
  const EntryRow& row = rows[index];
  const bool is_newest = cell.row == SIZE_MAX || row.is_newer_than(rows[cell.row]);
  if (row.entry.kind == EntryKind::value) {
    if (cell.value && !is_newest) return;
    cell.value = row.entry.value;
    cell.row = index;
    return;
  }
  if (!cell.value && is_newest) cell.row = index;
  if (row.entry.kind != EntryKind::subtotal) return;
  const EntryRow* mark = newest_mark(row.entry.run);
  const Total removed = mark != nullptr ? mark->entry.total : 0;
  cell.increments = cell.increments.value_or(0) + row.entry.total - removed;
}

std::map<BytesView, Cell> EntryTable::cells(DataType of_type) const {
  std::map<BytesView, Cell> found;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const EntryRow& row = rows[i];
    if (row.is_live() && row.entry.type == of_type) add_to(found[row.entry.name], i);
  }
  return found;
}

std::string_view TypedValue::type_name() const {
  switch (type) {
    case DataType::scalar:
      return cells.begin()->second.is_counter() ? "counter" : "value";
    case DataType::set:
      return "set";
    case DataType::map:
      return "map";
    case DataType::none:
    case DataType::list:
    case DataType::sorted_set:
    case DataType::stream:
      break;
  }
  return {};
}

TypedValue read_typed(const Object& object, WallTime wall) {
  const EntryTable table(object);
  const DataType type = table.type();
  if (type == DataType::none || table.is_expired(wall)) return {};
  TypedValue shown{type, table.cells(type), table.deadline_ms(), {}};
  shown.entry_count = static_cast<std::size_t>(std::ranges::count_if(
      table.rows, [type](const EntryRow& row) { return row.is_live() && row.entry.type == type; }));
  if (type == DataType::scalar) {
    shown.content_type = table.rows[shown.cells.begin()->second.row].content_type;
  }
  return shown;
}

void drop_unused_marks(Object& object) {
  const EntryTable table(object);
  std::set<const EntryRow*> used;
  for (const EntryRow& row : table.rows) {
    if (row.entry.kind == EntryKind::subtotal) used.insert(table.newest_mark(row.entry.run));
  }
  std::vector<bool> erased(table.rows.size());
  for (const auto& [run, index] : table.marks) erased[index] = !used.contains(&table.rows[index]);
  object.edit(erased, {});
}

std::size_t drop_hidden_entries(Object& object) {
  std::vector<bool> hidden;
  hidden.reserve(object.siblings().size());
  for (const EntryRow& row : EntryTable(object).rows) hidden.push_back(row.is_hidden());
  object.edit(hidden, {});
  return hidden.size() - object.siblings().size();
}

}  // namespace dynakv
