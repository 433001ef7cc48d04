#include "dynakv/protocol/strong/replica/item_scanner.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::strong {
namespace {

/// A block or span that has grown by this factor is counted anew, in parts.
constexpr std::size_t kBlockGrowthMax = 3;
constexpr std::size_t kSpansPerStretch = 16'384;

bool holds_value(BytesView record) { return shape_of(record).has_value; }

NameRange store_keys_of(const Bytes& prefix, const NameRange& range) {
  return {prefix + (range.first.empty() ? Bytes(1, '\0') : range.first),
          range.last.empty() ? end_of_prefix(prefix) : prefix + range.last, range.is_reversed};
}

/// Adds up to `range_count` adjacent ranges from the start of `keys`. If none fits, it instead ends
/// `keys` at the next bound of a range, and sets `is_gap` unless they lie within one.
ItemScanner::Stretch add_up(CountedRanges& ranges, std::size_t range_count, std::size_t count_max,
                            NameRange& keys, bool& is_gap) {
  const bool is_reversed = keys.is_reversed;
  const auto near_end = [&](auto at) -> BytesView {
    return is_reversed ? at->second.last : at->first;
  };
  const auto far_end = [&](auto at) -> BytesView {
    return is_reversed ? at->first : at->second.last;
  };
  const auto precedes = [&](BytesView a, BytesView b) { return is_reversed ? b < a : a < b; };
  ItemScanner::Stretch stretch;
  BytesView bound = keys.start();
  auto at = ranges.first_from(bound, is_reversed);
  for (; at != ranges.end() && stretch.examined_count < range_count;
       at = ranges.next(at, is_reversed)) {
    if (near_end(at) != bound || precedes(keys.end(), far_end(at)) ||
        stretch.live_count + at->second.count > count_max) {
      break;
    }
    bound = far_end(at);
    stretch.live_count += at->second.count;
    ++stretch.examined_count;
  }
  stretch.end = bound;
  if (stretch.examined_count > 0) return stretch;
  is_gap = at == ranges.end() || precedes(bound, near_end(at));
  if (at != ranges.end()) {
    const BytesView end = is_gap ? near_end(at) : far_end(at);
    if (precedes(end, keys.end())) keys.end() = end;
  }
  return stretch;
}

void change_count(CountedRanges& ranges, BytesView key, bool is_live, std::size_t usual_count) {
  const auto at = ranges.containing(key);
  if (at == ranges.end()) return;
  std::size_t& count = at->second.count;
  count = is_live ? count + 1 : count - 1;
  if (count == 0 || count > kBlockGrowthMax * usual_count) ranges.erase(at);
}

}  // namespace

Result<ScanResult> ItemScanner::read(Slot slot, const NameRange& keys, ScanLimit limit) {
  if (keys.empty()) return ScanResult(limit);
  auto records = keys.is_reversed ? store_.scan_backward(keys.first, keys.last, limit)
                                  : store_.scan(Space::objects, keys.first, keys.last, limit);
  if (!records && records.error().code == ErrorCode::corruption) objects_.note_damage(slot);
  if (records) note_tombstones(keys, *records);
  return records;
}

Result<ScanResult> ItemScanner::scan(const KeyRef& head, const NameRange& range, ScanLimit limit) {
  const Bytes prefix = object_key(head);
  const NameRange keys = store_keys_of(prefix, range);
  auto records = read(head.slot(), keys, limit);
  if (!records) return records;
  for (auto& [key, record] : *records) key.erase(0, prefix.size());
  return records;
}

void ItemScanner::note_tombstones(const NameRange& keys, const ScanResult& records) {
  const auto is_live = [](const ScanResult::Record& each) { return holds_value(each.second); };
  for (auto first = records.begin(); first != records.end();) {
    const auto end = std::find_if(first, records.end(), is_live);
    if (std::cmp_greater_equal(end - first, options_.tombstone_run_count)) {
      NameRange run = keys;
      if (first != records.begin()) run.start() = keys.after(std::prev(first)->first);
      run.end() = keys.after(std::prev(end)->first);
      tombstones_.add(std::move(run.first), {std::move(run.last)}, 0);
    }
    first = end == records.end() ? end : std::next(end);
  }
}

bool ItemScanner::skip_run(NameRange& keys) {
  const auto run = tombstones_.first_from(keys.start(), keys.is_reversed);
  if (run == tombstones_.end() || run->first > keys.start() || run->second.last < keys.start()) {
    return false;
  }
  keys.start() = keys.is_reversed ? run->first : run->second.last;
  return true;
}

bool ItemScanner::skip_tombstones(const KeyRef& head, NameRange& range) {
  if (tombstones_.empty()) return false;
  const Bytes prefix = object_key(head);
  NameRange keys = store_keys_of(prefix, range);
  if (!skip_run(keys)) return false;
  if (keys.empty()) {
    range.first = range.last = Bytes(1, '\0');
  } else {
    range.start() = keys.start().substr(prefix.size());
  }
  return true;
}

Result<ItemScanner::Stretch> ItemScanner::count(const KeyRef& head, const NameRange& range,
                                                std::size_t count_max) {
  const Bytes prefix = object_key(head);
  NameRange keys = store_keys_of(prefix, range);
  bool is_gap = false;
  Result<Stretch> stretch = add_up(spans_, kSpansPerStretch, count_max, keys, is_gap);
  if (stretch->examined_count == 0) stretch = count_by_blocks(head.slot(), keys, count_max);
  if (!stretch) return stretch;
  // Spans end where blocks do, so that entering one needs no scan.
  keys.end() = stretch->end;
  if (is_gap && blocks_.has_bound(keys.end())) {
    spans_.add(std::move(keys.first), {std::move(keys.last), stretch->live_count},
               span_record_count());
  }
  stretch->end.erase(0, prefix.size());
  return stretch;
}

Result<ItemScanner::Stretch> ItemScanner::count_by_blocks(Slot slot, NameRange keys,
                                                          std::size_t count_max) {
  bool is_gap = false;
  Stretch stretch = add_up(blocks_, options_.block_record_count, count_max, keys, is_gap);
  if (stretch.examined_count > 0) return stretch;
  return count_by_scan(slot, std::move(keys), is_gap);
}

Result<ItemScanner::Stretch> ItemScanner::count_by_scan(Slot slot, NameRange keys,
                                                        bool is_new_block) {
  NameRange unknown = keys;
  skip_run(unknown);
  const auto records = read(slot, unknown, {options_.block_record_count, options_.stride_bytes});
  if (!records) return fail(records.error());
  if (records->has_more()) keys.end() = keys.after(records->back().first);
  Stretch stretch{keys.end(), 0, records->size()};
  for (const auto& [key, record] : *records) stretch.live_count += holds_value(record) ? 1 : 0;
  // A short range is worth its memory only if it closes the gap before a block.
  if (is_new_block && (records->has_more() || blocks_.containing(keys.last) != blocks_.end())) {
    blocks_.add(std::move(keys.first), {std::move(keys.last), stretch.live_count},
                options_.block_record_count);
  }
  return stretch;
}

void ItemScanner::note_change(BytesView store_key, BytesView before, BytesView after) {
  if (tombstones_.empty() && blocks_.empty() && spans_.empty()) return;
  const bool is_live = holds_value(after);
  if (is_live == holds_value(before)) return;
  change_count(blocks_, store_key, is_live, options_.block_record_count);
  change_count(spans_, store_key, is_live, span_record_count());
  Bytes successor = Bytes(store_key) + '\0';
  const auto run = tombstones_.containing(is_live ? store_key : BytesView(successor));
  if (run == tombstones_.end()) return;
  if (!is_live) return tombstones_.add(Bytes(store_key), {std::move(successor)}, 0);
  Bytes first = run->first;
  Bytes last = run->second.last;
  tombstones_.erase(run);
  tombstones_.add(std::move(first), {Bytes(store_key)}, 0);
  tombstones_.add(std::move(successor), {std::move(last)}, 0);
}

void ItemScanner::forget() {
  tombstones_.clear();
  blocks_.clear();
  spans_.clear();
}

}  // namespace dynakv::strong
