#include "dynakv/protocol/repair/index_builder.h"

#include <algorithm>

#include "dynakv/domain/index/index_canary.h"
#include "dynakv/protocol/storage/space_rule.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr TimerId kIndexTimer{TimerKind::index_build};
constexpr Duration kUnreadableRetryPause = seconds(30);
constexpr Duration kFullDiskPause = seconds(1);
constexpr std::size_t kBusyDivisor = 4;
/// The bytes and entries that a step may handle for each of its objects.
constexpr std::size_t kBuiltBytesPerObject = 4096;
constexpr std::size_t kEntriesPerObject = 8;

}  // namespace

Status IndexBuilder::start(Now now, Outbox& out) {
  if (Status loaded = table_.load(); !loaded) return loaded;
  if (needs_.view.has_layout()) follow_layout(now, out);
  return {};
}

void IndexBuilder::handle_new_layout(Now now, const LayoutNews&, Outbox& out) {
  follow_layout(now, out);
}

void IndexBuilder::follow_layout(Now now, Outbox& out) {
  table_.follow(needs_.view.layout(), needs_.objects.census());
  if (!table_.indexes().empty() || !table_.dropped().empty()) {
    out.set_timer(kIndexTimer, now.steady + needs_.options.interval);
  }
}

void IndexBuilder::handle_timer(Now now, TimerId, Outbox& out) {
  const std::size_t divisor = needs_.foreground.is_busy(now.steady) ? kBusyDivisor : 1;
  const std::size_t count_max = std::max<std::size_t>(needs_.options.object_count / divisor, 1);
  const bool is_unbuilt = std::ranges::any_of(
      table_.indexes(), [](const auto& each) { return each.second.unbuilt.any(); });
  if (!is_unbuilt && table_.dropped().empty()) return;
  Duration pause = needs_.options.interval;
  const bool has_built = !is_full(needs_.store) && build_some(count_max);
  if (!has_built && !table_.dropped().empty() && !is_at_floor(needs_.store)) {
    erase_some(*table_.dropped().begin(), count_max * kEntriesPerObject);
  } else if (!has_built) {
    pause = unreadable_.empty() ? kFullDiskPause : kUnreadableRetryPause;
    unreadable_.clear();
  }
  out.set_timer(kIndexTimer, now.steady + pause);
}

bool IndexBuilder::build_some(std::size_t count_max) {
  for (const auto& [id, index] : table_.indexes()) {
    const auto unreadable = unreadable_.find(id);
    const SlotSet slots =
        unreadable == unreadable_.end() ? index.unbuilt : index.unbuilt & ~unreadable->second;
    if (slots.none()) continue;
    build_slots(id, slots, count_max);
    return true;
  }
  return false;
}

void IndexBuilder::build_slots(std::uint64_t id, const SlotSet& slots, std::size_t count_max) {
  ScanLimit budget(count_max, count_max * kBuiltBytesPerObject);
  SlotSet built;
  for (std::uint32_t slot = next_slot(slots, 0); slot < kSlotCount && !budget.is_reached();
       slot = next_slot(slots, slot + 1)) {
    if (building_.index != id || slot_of_place(building_.place) != slot) building_ = {id};
    const auto is_finished = build_slot(id, static_cast<Slot>(slot), budget);
    if (is_finished && !*is_finished) break;
    building_.place.clear();
    built[slot] = is_finished || canary(IndexCanary::build_skips_unreadable);
    if (is_finished) continue;
    needs_.objects.note_damage(static_cast<Slot>(slot));
    unreadable_[id].set(slot);
    break;
  }
  table_.note_built(id, built);
}

Result<bool> IndexBuilder::build_slot(std::uint64_t id, Slot slot, ScanLimit& budget) {
  const Bytes& bucket = table_.indexes().at(id).bucket;
  const Bytes first = std::max(building_.place, prefix_of_bucket(bucket, slot));
  const auto records =
      needs_.store.scan(Space::objects, first, end_of_bucket(bucket, slot), budget);
  if (!records) return fail(records.error());
  if (records->empty()) budget.take({});
  for (const auto& record : *records) {
    if (budget.is_reached()) return false;
    const auto parts = parse_object_key(record.first);
    if (!parts) return fail(ErrorCode::corruption, "an object record has a malformed key");
    const auto count = table_.build(id, parts->key, record.second);
    if (!count) return fail(count.error());
    building_.place = record.first + '\0';
    budget.take(record);
    for (std::size_t more = *count / kEntriesPerObject; more > 0 && !budget.is_reached(); --more) {
      budget.take({});
    }
  }
  return !records->has_more();
}

void IndexBuilder::erase_some(std::uint64_t id, std::size_t count_max) {
  const Bytes prefix = index_key(kEntryPrefix, id);
  const Bytes end = end_of_prefix(prefix);
  if (erasing_.index != id) erasing_ = {id, prefix};
  const ScanLimit limit(count_max, count_max * kTermBytesMax);
  const auto entries = erasing_.is_backward
                           ? needs_.store.scan_backward(prefix, erasing_.place, limit)
                           : needs_.store.scan(Space::objects, erasing_.place, end, limit);
  if (!entries && !erasing_.is_backward) {
    erasing_ = {id, end, true};
    return;
  }
  // What lies between two read errors stays. No query reads it.
  if (entries) {
    for (const auto& entry : *entries) needs_.store.erase(Space::objects, entry.first);
  }
  if (!entries || !entries->has_more()) return table_.note_erased(id);
  erasing_.place = erasing_.is_backward ? entries->back().first : entries->next();
}

void IndexBuilder::add_to(Counters& counters) const {
  std::uint64_t& unbuilt = counters["index_slots_unbuilt"];
  std::uint64_t& corrupt = counters["indexes_corrupt"];
  for (const auto& [id, index] : table_.indexes()) {
    unbuilt += index.unbuilt.count();
    corrupt += index.is_corrupt ? 1 : 0;
  }
  counters["indexes_to_erase"] += table_.dropped().size();
}

}  // namespace dynakv
