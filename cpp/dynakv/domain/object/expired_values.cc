#include "dynakv/domain/object/expired_values.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/canary.h"
#include "dynakv/domain/object/typed_value.h"

namespace dynakv {
namespace {

/// The stub of a shorter entry would save little.
constexpr std::size_t kStubbedBytesMin = 16;

/// A counter keeps its value along with its subtotals, or it could return with a wrong sum.
bool is_worth_a_stub(const EntryRow& row) {
  const Entry& entry = row.entry;
  return (entry.kind == EntryKind::member || entry.kind == EntryKind::value) &&
         entry.name.size() + entry.value.size() + row.content_type.size() >= kStubbedBytesMin &&
         !parse_integer(entry.value);
}

/// Whether an unreachable node may hold the key without one of these entries.
bool may_be_extended_in_part(const EntryTable& table, HybridTime steady_since) {
  return std::ranges::any_of(table.rows, [steady_since](const EntryRow& row) {
    if (row.entry.kind == EntryKind::deadline) return row.origin <= steady_since;
    return row.entry.type != DataType::none && row.entry.type != DataType::scalar;
  });
}

std::vector<std::int64_t> freeing_times_of_entries(const Object& object, const FreeingRule& rule) {
  const EntryTable table(object);
  std::vector<std::int64_t> times(table.rows.size());
  if (!rule.is_confirmed && !canary(DomainCanary::any_entry_becomes_stub) &&
      may_be_extended_in_part(table, HybridTime::from_wall({rule.steady_since_ms}))) {
    return times;
  }
  for (std::size_t i = 0; i < times.size(); ++i) {
    const EntryRow& row = table.rows[i];
    // A converted value holds its own deadline.
    const bool has_deadline = row.period < table.periods.size() && row.expires_at_ms == 0 &&
                              !table.periods[row.period].is_converted;
    if (has_deadline && is_worth_a_stub(row)) times[i] = table.periods[row.period].deadline_ms;
  }
  return times;
}

}  // namespace

std::vector<std::int64_t> freeing_times(const Object& object, const FreeingRule& rule) {
  if (object.kind() == ObjectKind::crdt) return freeing_times_of_entries(object, rule);
  std::vector<std::int64_t> times;
  times.reserve(object.siblings().size());
  for (const Sibling& sibling : object.siblings()) {
    times.push_back(object.kind() == ObjectKind::strong ? 0 : sibling.payload.expires_at_ms);
  }
  return times;
}

std::size_t free_expired(Object& object, const FreeingRule& rule) {
  if (object.kind() != ObjectKind::crdt) return object.expire(rule.expired_by);
  const std::vector<std::int64_t> times = freeing_times(object, rule);
  Context context = object.context();
  std::vector<Sibling> entries = std::move(object).take_siblings();
  std::size_t count = 0;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (!is_due_by(times[i], rule.expired_by)) continue;
    entries[i].payload.value = encode_entry({.kind = EntryKind::stub});
    entries[i].payload.content_type.clear();
    ++count;
  }
  object = Object::from_parts(ObjectKind::crdt, std::move(context), std::move(entries)).value();
  return count;
}

bool has_expired_whole(const Object& object, WallTime wall) {
  const auto is_earlier = [wall](const Sibling& each) {
    return each.payload.written_at < HybridTime::from_wall(wall);
  };
  return object.kind() == ObjectKind::crdt && std::ranges::all_of(object.siblings(), is_earlier) &&
         EntryTable(object).is_expired(wall);
}

}  // namespace dynakv
