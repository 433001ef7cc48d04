#include "dynakv/protocol/strong/replica/applied_table.h"

#include <algorithm>
#include <limits>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::strong {
namespace {

constexpr ScanLimit kAllMarks{std::numeric_limits<std::size_t>::max()};

Bytes first_mark_key(std::uint32_t slot) { return Bytes(kAppliedPrefix) + begin_of_slot(slot); }

}  // namespace

Bytes AppliedTable::key_of(const KeyRef& head) { return Bytes(kAppliedPrefix) + object_key(head); }

AppliedTable::State AppliedTable::load(BytesView key) {
  const auto record = store_.get(Space::node_state, key);
  if (!record || !record->has_value()) return {};
  ByteReader in(**record);
  const State state{in.varint(), in.varint(), in.varint()};
  return in.finished() ? state : State{};
}

void AppliedTable::save(BytesView key, State state) {
  if (state.applied >= state.run_base) state = {std::max(state.applied, state.run_end)};
  Bytes record;
  ByteWriter out(record);
  out.varint(state.applied);
  out.varint(state.run_base);
  out.varint(state.run_end);
  store_.put(Space::node_state, key, record);
}

bool AppliedTable::has_effects(const KeyRef& head, Stamp id) {
  if (id == 0) return true;
  const State state = load(key_of(head));
  return id <= state.applied || id == state.run_end;
}

void AppliedTable::note_effects(const KeyRef& head, Stamp base, Stamp id) {
  const Bytes key = key_of(head);
  State state = load(key);
  if (state.applied >= base) {
    state.applied = std::max(state.applied, id);
  } else if (id == state.run_base) {
    state.run_base = base;
  } else if (id > state.run_end) {
    if (base != state.run_end) state.run_base = base;
    state.run_end = id;
  }
  save(key, state);
}

void AppliedTable::prove(const KeyRef& head, Stamp applied) {
  const Bytes key = key_of(head);
  State state = load(key);
  if (applied <= state.applied) return;
  state.applied = applied;
  save(key, state);
}

Result<std::vector<AppliedMark>> AppliedTable::marks_of(Slot slot) {
  const auto records = store_.scan(Space::node_state, first_mark_key(to_number(slot)),
                                   first_mark_key(to_number(slot) + 1U), kAllMarks);
  if (!records) return fail(records.error());
  std::vector<AppliedMark> marks;
  marks.reserve(records->size());
  for (const auto& [key, record] : *records) {
    marks.push_back({key.substr(kAppliedPrefix.size()), ByteReader(record).varint()});
  }
  return marks;
}

void AppliedTable::forget(const SlotSet& slots,
                          const std::function<bool(BytesView keyspace)>& is_chosen) {
  for (const auto& [first, end] : ranges_of(slots)) {
    const auto records =
        store_.scan(Space::node_state, first_mark_key(first), first_mark_key(end), kAllMarks);
    // Then no mark of these slots can be read either.
    if (!records) continue;
    for (const auto& [key, record] : *records) {
      const auto parts = parse_object_key(BytesView(key).substr(kAppliedPrefix.size()));
      if (!parts || is_chosen(parts->bucket)) store_.erase(Space::node_state, key);
    }
  }
}

void AppliedTable::forget_cleared(Store& store, BytesView store_key, BytesView head_record) {
  const Bytes key = Bytes(kAppliedPrefix).append(store_key);
  const State state = AppliedTable(store).load(key);
  if (std::max(state.applied, state.run_end) <= decode_stamp(head_record).value_or(0)) {
    store.erase(Space::node_state, key);
  }
}

}  // namespace dynakv::strong
