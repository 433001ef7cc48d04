#include "dynakv/node/disk/restore_writes.h"

#include <algorithm>
#include <map>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/base/hash.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/typed_editor.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/config/options.h"

namespace dynakv {
namespace {

/// Bytes of values in one merge; the rest of the request's limit is left for metadata.
constexpr std::size_t kMergeValueBytesMax = kValueBytesHardMax - (std::size_t{1} << 20);

/// The write ID by which a restore recognises the events of another restore.
std::uint64_t restore_write_id(const Dot& dot) {
  return hash64_of_pair(to_number(dot.actor), dot.counter) | 1U;
}

bool shows_same_values(const std::vector<ShownSibling>& a, const std::vector<ShownSibling>& b) {
  const auto is_same = [](const ShownSibling& one, const ShownSibling& other) {
    const Payload& x = one.sibling->payload;
    const Payload& y = other.sibling->payload;
    return x.expires_at_ms == y.expires_at_ms && x.value == y.value &&
           decode_label(x.content_type).content_type == decode_label(y.content_type).content_type;
  };
  return std::is_permutation(a.begin(), a.end(), b.begin(), b.end(), is_same);
}

bool shows_same_data(const TypedValue& a, const TypedValue& b) {
  const auto is_same = [](const auto& one, const auto& other) {
    return one.first == other.first && one.second.is_counter() == other.second.is_counter() &&
           one.second.text() == other.second.text();
  };
  return a.type == b.type && a.expires_at_ms == b.expires_at_ms &&
         a.content_type == b.content_type && std::ranges::equal(a.cells, b.cells, is_same);
}

/// The timestamp of each member's or field's last change.
std::map<BytesView, HybridTime> last_changes(const Object& object) {
  std::map<BytesView, HybridTime> times;
  for (const EntryRow& row : EntryTable(object).rows) {
    if (!row.is_live() || row.entry.type == DataType::none) continue;
    times[row.entry.name] = std::max(times[row.entry.name], row.written_at);
  }
  return times;
}

Bytes encode_parts(ObjectKind kind, Context context, std::vector<Sibling> siblings) {
  const auto object = Object::from_parts(kind, std::move(context), std::move(siblings));
  DYNAKV_CHECK(object.has_value());
  return object ? encode_object(*object) : Bytes();
}

Object register_of(Payload payload, const Dot& dot) {
  drop_stamps(payload.content_type);
  Context context;
  context.add_isolated(dot);
  auto object = Object::from_parts(ObjectKind::last_write_wins, std::move(context),
                                   {{dot, std::move(payload), false}});
  DYNAKV_CHECK(object.has_value());
  return std::move(object).value_or(Object());
}

}  // namespace

std::optional<Object> converted(ObjectKind kind, const Object& saved, WallTime wall) {
  if (saved.kind() == kind) return saved;
  Object latest(ObjectKind::last_write_wins);
  if (!traits_of(saved.kind()).has_entries) {
    for (const ShownSibling& shown : shown_siblings(saved, wall)) {
      latest.join(register_of(shown.sibling->payload, shown.sibling->dot));
    }
    return as_kind(kind, std::move(latest));
  }
  if (traits_of(kind).has_entries) return as_kind(kind, saved);
  const Object entries = as_kind(ObjectKind::crdt, saved);
  const TypedValue typed = read_typed(entries, wall);
  if (typed.type != DataType::none && typed.type != DataType::scalar) return std::nullopt;
  for (const auto& [name, cell] : typed.cells) {
    const Sibling& newest = entries.siblings()[cell.row];
    Payload payload = newest.payload;
    payload.value = cell.text();
    payload.content_type = typed.content_type;
    payload.expires_at_ms = typed.expires_at_ms;
    latest = register_of(payload, newest.dot);
  }
  return as_kind(kind, std::move(latest));
}

bool loses_siblings(ObjectKind kind, const Object& saved, WallTime wall) {
  return saved.kind() == ObjectKind::siblings && kind != ObjectKind::siblings &&
         shown_siblings(saved, wall).size() > 1;
}

ActorId RestoreWrites::actor_of(Slot slot) const {
  return static_cast<ActorId>(std::max<std::uint64_t>(hash64_of_pair(seed_, to_number(slot)), 1));
}

Sibling RestoreWrites::next_event(Slot slot, const Payload& payload) {
  Sibling event{{actor_of(slot), ++counters_[to_number(slot)]}, payload, false};
  event.payload.write_id = restore_write_id(event.dot);
  return event;
}

// The timestamp is the lowest that replaces what was read, so a concurrent write still wins. One
// from a slow clock gets the same timestamp, and wins against the small actor.
Bytes RestoreWrites::register_object(Slot slot, const Payload& payload, const Object& current) {
  std::vector<Sibling> siblings;
  Sibling& event = siblings.emplace_back(next_event(slot, payload));
  event.dot.actor = static_cast<ActorId>((to_number(event.dot.actor) >> 24U) + 1);
  for (const Sibling& replaced : current.siblings()) {
    const HybridTime later = stamp_after(WallTime{}, replaced.payload.written_at);
    event.payload.written_at = std::max(event.payload.written_at, later);
  }
  Context context;
  context.add_isolated(event.dot);
  return encode_parts(ObjectKind::last_write_wins, std::move(context), std::move(siblings));
}

// The restore acts as a coordinator that deletes the key and writes its content anew. It adds the
// entries itself, because a saved set may exceed the limits of an operation.
RestorePlan RestoreWrites::plan_typed(Slot slot, const Object& saved, Object current,
                                      WallTime wall) {
  const TypedValue wanted = read_typed(saved, wall);
  if (wanted.type == DataType::none) return {RestoreOutcome::expired, {}, 0};
  if (const TypedValue present = read_typed(current, wall); present.type != DataType::none) {
    if (shows_same_data(wanted, present)) return {RestoreOutcome::unchanged, {}, 0};
    if (!overwrite_) return {RestoreOutcome::skipped, {}, 0};
  }
  const TypedWriter writer{wall, [&] { return next_event(slot, {}).dot; }};
  const auto cleared = apply_operation({.steps = {{.kind = StepKind::clear}}}, writer, current);
  DYNAKV_CHECK(cleared.has_value());
  std::vector<Sibling> entries;
  const std::map<BytesView, HybridTime> changed_at = last_changes(saved);
  for (const auto& [name, cell] : wanted.cells) {
    const Payload payload{.content_type = saved.siblings()[cell.row].payload.content_type,
                          .written_at = changed_at.at(name)};
    const Bytes text = cell.text();
    Entry entry{.type = wanted.type, .name = name, .value = text};
    if (wanted.type == DataType::set) entry.kind = EntryKind::member;
    entries.push_back(next_event(slot, payload));
    entries.back().payload.value = encode_entry(entry);
    if (!cell.is_counter()) continue;
    // Readers add concurrent subtotals, but choose among concurrent values. A counter's number is
    // therefore a value, so that two restores do not double it; the subtotal keeps it a counter.
    entries.push_back(next_event(slot, payload));
    entry.kind = EntryKind::subtotal;
    entry.run = entries.back().dot;
    entry.total = cell.number().value_or(0) - saturated(cell.number().value_or(0));
    entries.back().payload.value = encode_entry(entry);
  }
  if (wanted.expires_at_ms != 0) {
    const Entry deadline{.kind = EntryKind::deadline, .deadline_ms = wanted.expires_at_ms};
    entries.push_back(next_event(slot, {.value = encode_entry(deadline)}));
  }
  current.edit(std::vector<bool>(current.siblings().size()), std::move(entries));
  const auto own_count = std::ranges::count_if(
      current.siblings(), [&](const Sibling& each) { return each.dot.actor == actor_of(slot); });
  return {RestoreOutcome::restored, {encode_object(current)}, static_cast<std::size_t>(own_count)};
}

RestorePlan RestoreWrites::plan(Slot slot, const Object& saved, const Object& current,
                                WallTime wall) {
  if (traits_of(saved.kind()).has_entries) {
    // The proposer of a strong bucket takes the same object, and compares the version in its
    // context.
    return plan_typed(slot, as_kind(ObjectKind::crdt, saved), as_kind(ObjectKind::crdt, current),
                      wall);
  }
  const std::vector<ShownSibling> wanted = shown_siblings(saved, wall, Stamps::distinguish);
  if (wanted.empty()) return {RestoreOutcome::expired, {}, 0};
  if (const auto present = shown_siblings(current, wall); !present.empty()) {
    if (shows_same_values(shown_siblings(saved, wall), present))
      return {RestoreOutcome::unchanged, {}, 0};
    if (!overwrite_) return {RestoreOutcome::skipped, {}, 0};
  }
  RestorePlan plan{RestoreOutcome::restored, {}, wanted.size()};
  switch (saved.kind()) {
    case ObjectKind::last_write_wins:
      plan.objects.push_back(register_object(slot, wanted.front().sibling->payload, current));
      return plan;
    case ObjectKind::siblings:
    case ObjectKind::crdt:
    case ObjectKind::strong:
      break;
  }
  for (auto next = wanted.begin(); next != wanted.end();) {
    std::vector<Sibling> siblings;
    Context context = current.context();
    for (std::size_t bytes = 0; next != wanted.end(); ++next) {
      bytes += next->sibling->payload.value.size() + next->sibling->payload.content_type.size();
      if (!siblings.empty() && bytes > kMergeValueBytesMax) break;
      const Dot dot = siblings.emplace_back(next_event(slot, next->sibling->payload)).dot;
      // A later object must not cover the siblings of an earlier one.
      if (plan.objects.empty()) {
        context.advance(dot);
      } else {
        context.add_isolated(dot);
      }
    }
    plan.objects.push_back(encode_parts(saved.kind(), std::move(context), std::move(siblings)));
  }
  return plan;
}

std::optional<Bytes> RestoreWrites::retraction(Slot slot, std::size_t sibling_count,
                                               const Object& current, WallTime wall) const {
  const ActorId actor = actor_of(slot);
  Context own;
  std::size_t own_count = 0;
  bool has_winner = false;
  for (const Sibling& sibling : current.siblings()) {
    if (sibling.dot.actor == actor) {
      own.advance(sibling.dot);
      ++own_count;
    } else if (is_visible(sibling, wall)) {
      // Of two concurrent restores, exactly one must keep its values.
      const bool is_restored = sibling.payload.write_id == restore_write_id(sibling.dot);
      // An application's operations merge with restored entries instead of replacing them.
      const bool is_conflict = !is_restored && !traits_of(current.kind()).has_entries;
      has_winner = has_winner || is_conflict || (is_restored && sibling.dot.actor > actor);
    }
  }
  // A writer that replaced some of the siblings has seen the restore, and chose to keep the rest.
  if (!has_winner || own_count != sibling_count) return std::nullopt;
  return encode_parts(current.kind(), std::move(own), {});
}

}  // namespace dynakv
