#include "dynakv/protocol/storage/tombstone_slots.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/layout/ring.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

bool TombstoneSlots::has_long_context(const ObjectOutline& object) const {
  if (object.kind == ObjectKind::strong) return false;  // its context holds two stamps
  if (std::cmp_greater(object.spare_marks, options_.spare_entries_max)) return true;
  const Context& context = object.context;
  return traits_of(object.kind).is_reaped &&
         (context.size() > object.dots.size() + options_.spare_entries_max || has_markers(context));
}

bool TombstoneSlots::needs_reaping(const ObjectOutline& object) const {
  const bool has_expiring_sibling = object.has_lifetime && object.kind == ObjectKind::siblings;
  return !object.has_lasting || has_expiring_sibling || object.has_stubs ||
         has_long_context(object);
}

Status TombstoneSlots::load() {
  auto records =
      store_.scan(Space::node_state, kTombstonePrefix, end_of_prefix(kTombstonePrefix), kSlotCount);
  if (!records) return fail(records.error());
  for (const auto& [key, value] : *records) {
    const auto number = number_behind(kTombstonePrefix, key);
    if (!number || *number >= kSlotCount) {
      return fail(ErrorCode::corruption, "the record of a slot with tombstones is malformed");
    }
    slots_.emplace(static_cast<std::uint16_t>(*number), 0);
  }
  return {};
}

void TombstoneSlots::note(Slot slot, BytesView store_key, const ObjectOutline& object) {
  if (needs_reaping(object)) add(slot, store_key, object);
}

[[gnu::noinline]] void TombstoneSlots::add(Slot slot, BytesView store_key,
                                           const ObjectOutline& object) {
  const bool has_only_deadline = traits_of(object.kind).has_entries && !object.has_data;
  const bool waits = object.has_lifetime && !has_only_deadline && !has_long_context(object);
  const std::int64_t due = waits ? object.first_expiry_ms : 0;
  candidates_.note(slot, store_key, due);
  const auto [noted, is_new] = slots_.try_emplace(to_number(slot), due);
  noted->second = std::min(noted->second, due);
  if (!is_new) return;
  store_.put(Space::node_state, numbered_key(kTombstonePrefix, to_number(slot)), {});
}

void TombstoneSlots::forget(Slot slot) {
  slots_.erase(to_number(slot));
  store_.erase(Space::node_state, numbered_key(kTombstonePrefix, to_number(slot)));
}

void TombstoneSlots::note_quiet(Slot slot, std::int64_t until) {
  if (const auto at = slots_.find(to_number(slot)); at != slots_.end()) at->second = until;
}

std::optional<Slot> TombstoneSlots::next(std::uint32_t from) const {
  return next_due(from, INT64_MAX);
}

std::optional<Slot> TombstoneSlots::next_due(std::uint32_t from, std::int64_t time) const {
  if (from >= kSlotCount) return std::nullopt;
  const auto at = std::find_if(slots_.lower_bound(static_cast<std::uint16_t>(from)), slots_.end(),
                               [time](const auto& each) { return each.second <= time; });
  return at == slots_.end() ? std::nullopt : std::optional(static_cast<Slot>(at->first));
}

}  // namespace dynakv
