#include "dynakv/protocol/storage/store_scan.h"

#include <algorithm>

#include "dynakv/domain/object/merkle_tree.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

Result<ScannedPage> scan_round_damage(Scanner& store, const ScanStart& from, ScanLimit limit) {
  const auto begin_of = [&](std::uint32_t slot) { return from.prefix + begin_of_slot(slot); };
  const Bytes begin = from.first.empty() ? begin_of(0) : from.first;
  const auto scan_until = [&](std::uint32_t slot) {
    return store.scan(from.space, begin, begin_of(slot), limit);
  };
  ScannedPage page;
  auto records = scan_until(from.slot_end);
  if (records) {
    page.is_last = !records->has_more();
    page.next = page.is_last ? begin_of(from.slot_end) : records->next();
    page.records = std::move(records->records);
    return page;
  }
  if (store.condition() == StoreCondition::failed) return fail(records.error());

  // The first slot up to whose end a scan fails has the damage. Where in it, nobody can say.
  sometimes(Sometimes::scan_went_round_damage);
  std::uint32_t readable = slot_of_place(begin.substr(from.prefix.size()));
  std::uint32_t damaged = from.slot_end;
  ScanResult before_damage(limit);
  const auto probe = [&](std::uint32_t slot) {
    auto before = scan_until(slot);
    (before ? readable : damaged) = slot;
    if (before) before_damage = std::move(*before);
  };
  // It looks near first: a damaged file covers many slots in a row.
  for (std::uint32_t step = 1; damaged - readable > step; step *= 2) probe(readable + step);
  while (damaged - readable > 1) probe(readable + (damaged - readable) / 2);
  page.records = std::move(before_damage.records);
  if (before_damage.has_more()) {
    // The error has passed, or the store had looked further than this page goes.
    page.next = page.records.back().first + '\0';
    return page;
  }
  page.next = begin_of(damaged);
  page.is_last = damaged == from.slot_end;
  page.has_damage = true;
  return page;
}

ReadAhead reads_of_ranges(std::vector<KeyRange> ranges, ScanLimit limit) {
  auto rehearse = [ranges = std::move(ranges), limit](Scanner& store) {
    ScanLimit left = limit;
    for (const auto& [first, last] : ranges) {
      const auto records = store.scan(Space::objects, first, last, left);
      if (!records) return;
      for (const auto& record : *records) left.take(record);
      if (left.is_reached()) return;
    }
  };
  return {.rehearse = std::move(rehearse), .is_sequential = true};
}

void read_ahead(Store& store, const std::vector<std::uint32_t>& slots, BytesView first,
                ScanLimit limit) {
  std::vector<KeyRange> ranges;
  for (const std::uint32_t slot : slots) {
    ranges.push_back({begin_of_slot(slot), begin_of_slot(slot + 1)});
  }
  if (slots.empty()) return;
  Bytes& begin = ranges.front().first;
  if (first > begin && first < ranges.front().last) begin = Bytes(first);
  store.read_ahead(reads_of_ranges(std::move(ranges), limit));
}

Result<bool> has_objects_of(Scanner& store, BytesView bucket) {
  // Both keyspaces are searched in one pass, because a read-ahead must not go back.
  const Bytes items = is_item_keyspace(bucket) ? Bytes(bucket) : item_keyspace_of(bucket);
  const auto place_after = [&](BytesView key, std::uint32_t slot) {
    Bytes place = begin_of_slot(kSlotCount);
    for (std::uint32_t each = slot; each < std::min<std::uint32_t>(slot + 2, kSlotCount); ++each) {
      for (const BytesView keyspace : {bucket, BytesView(items)}) {
        Bytes prefix = prefix_of_bucket(keyspace, static_cast<Slot>(each));
        if (prefix > key && prefix < place) place = std::move(prefix);
      }
    }
    return place;
  };
  for (Bytes place = place_after({}, 0); slot_of_place(place) < kSlotCount;) {
    const auto next = store.scan(Space::objects, place, begin_of_slot(kSlotCount), 1);
    if (!next) return fail(next.error());
    if (next->empty()) return false;
    const auto parts = parse_object_key(next->front().first);
    if (!parts) return fail(ErrorCode::corruption, "an object record has a malformed key");
    if (parts->bucket == bucket || parts->bucket == items) return true;
    place = place_after(next->front().first, to_number(parts->slot));
  }
  return false;
}

}  // namespace dynakv
