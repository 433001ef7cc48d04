#include "dynakv/protocol/repair/reap_walk.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr ScanLimit kReapPage{128, 1U << 20};
/// A large object counts as one more for each of these bytes.
constexpr std::size_t kBytesPerObject = 4096;
/// Objects that a scan reads in the time of one lookup, about.
constexpr std::int64_t kScannedPerLookup = 4;
/// Larger slots are swept less often.
constexpr Duration kSweepDelayPerObject = milliseconds(1);

}  // namespace

ReapWalk::ReapWalk(const Dependencies& dependencies, Slot slot, WallTime wall, bool can_reap)
    : uses_(dependencies),
      slot_(slot),
      can_reap_(can_reap),
      is_scan_(needs_scan_at(wall.milliseconds)),
      cursor_(begin_of_slot(to_number(slot))) {
  if (is_scan_) {
    candidates_.begin(slot);
  } else {
    due_ = candidates_.due_at(slot, wall.milliseconds);
  }
}

ReapWalk::~ReapWalk() {
  if (is_scan_ && !is_over_) candidates_.discard(slot_);
}

bool ReapWalk::needs_scan_at(std::int64_t time) const {
  return !candidates_.covers(slot_, time) || (can_reap_ && candidates_.lacks_tombstones(slot_));
}

Result<ScanResult> ReapWalk::read_page() {
  if (is_scan_) {
    return uses_.store.scan(Space::objects, cursor_, begin_of_slot(to_number(slot_) + 1U),
                            kReapPage);
  }
  ScanResult records(kReapPage);
  for (; !due_.empty() && !records.has_more(); due_.pop_back()) {
    auto record = uses_.store.get(Space::objects, due_.back());
    if (!record) return fail(record.error());
    records.add(std::move(due_.back()), std::move(*record).value_or(Bytes()));
  }
  return records;
}

std::size_t ReapWalk::advance(WallTime wall, const Visitor& visit) {
  const auto records = read_page();
  // What cannot be read may be a tombstone too, so the slot stays noted.
  if (!records) {
    if (records.error().code == ErrorCode::corruption) uses_.objects.note_damage(slot_);
    candidates_.discard(slot_);
    is_over_ = true;
    return 1;
  }
  std::size_t work = 0;
  for (const auto& [store_key, encoded] : *records) {
    work += (is_scan_ ? 1 : kScannedPerLookup) + encoded.size() / kBytesPerObject;
    ++examined_count_;
    const auto parts = parse_object_key(store_key);
    const auto outline = decode_outline(encoded);
    if (encoded.empty() || !parts || !outline || !uses_.slots.needs_reaping(*outline)) {
      if (!is_scan_) candidates_.erase(slot_, store_key);
      continue;
    }
    uses_.slots.note(slot_, store_key, *outline);
    if (!traits_of(outline->kind).is_reaped && !outline->has_lifetime) ++permanent_count_;
    if (const auto object = decode_object(encoded))
      visit({parts->bucket, parts->key}, *object, encoded);
  }
  if (records->has_more()) {
    cursor_ = records->next();
  } else {
    finish(wall);
  }
  return std::max<std::size_t>(work, 1);
}

void ReapWalk::finish(WallTime wall) {
  is_over_ = true;
  if (!candidates_.has_any(slot_)) uses_.slots.forget(slot_);
  uses_.slots.note_quiet(slot_, candidates_.first_due(slot_));
  if (!is_scan_) return;
  if (std::cmp_less(examined_count_, uses_.options.listed_object_count) ||
      permanent_count_ * kScannedPerLookup > examined_count_) {
    return candidates_.discard(slot_);
  }
  const Duration sweep =
      std::max(uses_.options.sweep_interval, kSweepDelayPerObject * examined_count_);
  candidates_.complete(slot_, wall.milliseconds + sweep.milliseconds());
  const Duration delay = kReapDelayPerObject * examined_count_;
  if (!needs_scan_at(wall.milliseconds + delay.milliseconds())) examined_count_ = 0;
}

}  // namespace dynakv
