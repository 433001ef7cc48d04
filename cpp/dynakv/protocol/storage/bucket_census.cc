#include "dynakv/protocol/storage/bucket_census.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/base/prefetch.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {
namespace {

[[gnu::always_inline]] inline BucketCounts counts_of_object(const KeyRef& key,
                                                            const ObjectShape& shape) {
  if (shape.bytes == 0) return {};
  if (is_collection_head(key.bucket, key.key)) return {.bytes = key.key.size() + shape.bytes};
  return {.keys = shape.has_value ? 1u : 0u,
          .bytes = key.key.size() + shape.bytes,
          .tombstones = shape.has_value ? 0u : 1u,
          .keys_with_siblings = shape.has_siblings ? 1u : 0u};
}

/// The counts may be differences, whose negative values have wrapped around.
void write_bucket_counts(BytesView bucket, const BucketCounts& counts, ByteWriter& out) {
  out.string(bucket);
  for (const std::uint64_t value :
       {counts.keys, counts.bytes, counts.tombstones, counts.keys_with_siblings}) {
    out.varint((value << 1) ^ (0 - (value >> 63)));
  }
}

BucketCounts read_bucket_counts(ByteReader& in) {
  const auto next = [&in] {
    const std::uint64_t value = in.varint();
    return (value >> 1) ^ (0 - (value & 1));
  };
  return {next(), next(), next(), next()};
}

}  // namespace

BucketCensus::BucketCensus(Store& store, const SummaryOptions& options)
    : store_(store), journal_({store, kCensusPrefix, options}, *this) {
  uncounted_.set();
}

Status BucketCensus::load(std::uint64_t previous_run, std::uint64_t run) {
  if (Status loaded = journal_.load(previous_run, run); !loaded) return loaded;
  uncounted_ = ~journal_.saved();
  for (std::uint32_t slot = 0; cell_count_ > 0 && slot < kSlotCount; ++slot) {
    if (uncounted_[slot]) give_up(static_cast<Slot>(slot));
  }
  return {};
}

void BucketCensus::write_summary(Slot slot, ByteWriter& out) const {
  const std::unique_ptr<Page>& page = pages_[to_number(slot) / kSlotsPerPage];
  if (!page) return;
  for (const Cell& cell : (*page)[to_number(slot) % kSlotsPerPage]) {
    write_bucket_counts(cell.bucket->name, cell.counts(), out);
  }
}

void BucketCensus::read_summary(Slot slot, ByteReader& in) {
  while (!in.at_end()) replay(slot, in);
}

void BucketCensus::replay(Slot slot, ByteReader& change) {
  const BytesView bucket = change.string();
  const BucketCounts difference = read_bucket_counts(change);
  const std::uint64_t hash = hash64(bucket);
  std::optional<std::size_t> index = find(cells_of(slot), bucket, hash);
  if (index == cells_of(slot).size()) index = add_cell(slot, bucket, hash);
  if (!index) return give_up(slot);
  add_to_cell(slot, *index, difference);
}

void BucketCensus::append_change(Slot slot, BytesView bucket, const BucketCounts& difference) {
  if (!journal_.saved()[to_number(slot)]) return;
  change_.clear();
  ByteWriter out(change_);
  write_bucket_counts(bucket, difference, out);
  journal_.append(slot, change_);
}

void BucketCensus::begin() {
  scheduled_ = uncounted_;
  has_work_ = true;
}

void BucketCensus::recount(Slot slot) {
  give_up(slot);
  scheduled_.set(to_number(slot));
  has_work_ = true;
}

void BucketCensus::give_up(Slot slot) {
  while (!cells_of(slot).empty()) remove_cell(slot, cells_of(slot).size() - 1);
  uncounted_.set(to_number(slot));
  journal_.invalidate(slot);
  scheduled_.reset(to_number(slot));
  if (slot_of_place(cursor_) == to_number(slot)) cursor_.clear();
}

bool BucketCensus::is_behind_cursor(Slot slot, BytesView store_key) const {
  return store_key < cursor_ && slot_of_place(cursor_) == to_number(slot);
}

std::optional<Slot> BucketCensus::count_some(ScanLimit limit) {
  const std::uint32_t first = cursor_.empty() ? next_slot(scheduled_, 0) : slot_of_place(cursor_);
  has_work_ = first < kSlotCount;
  if (!has_work_) return std::nullopt;
  const ScanStart start{.first = cursor_.empty() ? begin_of_slot(first) : cursor_,
                        .slot_end = next_slot(~scheduled_, first)};
  auto page = scan_round_damage(store_, start, limit);
  if (!page) return std::nullopt;  // the store has failed
  for (const auto& [store_key, object] : page->records) {
    const auto slot = static_cast<Slot>(slot_of_place(store_key));
    if (!scheduled_[to_number(slot)]) continue;
    if (const auto parts = parse_object_key(store_key)) {
      note_change({parts->bucket, parts->key}, {}, shape_of(object));
    } else {
      give_up(slot);
    }
  }
  const std::uint32_t reached = slot_of_place(page->next);
  std::optional<Slot> damaged;
  if (page->has_damage) {
    damaged = static_cast<Slot>(reached - 1);
    give_up(*damaged);
  }
  for (std::uint32_t slot = first; slot < reached; ++slot) {
    if (scheduled_[slot]) uncounted_.reset(slot);
    scheduled_.reset(slot);
    journal_.offer(static_cast<Slot>(slot));
  }
  const bool is_within_slot = !page->is_last && !page->has_damage && scheduled_[reached];
  cursor_ = is_within_slot ? std::move(page->next) : Bytes();
  has_work_ = scheduled_.any();
  if (is_within_slot) {
    store_.read_ahead(reads_of_ranges({{cursor_, begin_of_slot(start.slot_end)}}, limit));
  }
  return damaged;
}

BucketCensus::Cells& BucketCensus::cells_of(Slot slot) {
  std::unique_ptr<Page>& page = pages_[to_number(slot) / kSlotsPerPage];
  if (!page) page = std::make_unique<Page>();
  return (*page)[to_number(slot) % kSlotsPerPage];
}

void BucketCensus::expect(Slot slot) const {
  const std::unique_ptr<Page>& page = pages_[to_number(slot) / kSlotsPerPage];
  if (!page) return;
  const Cells& cells = (*page)[to_number(slot) % kSlotsPerPage];
  if (!cells.empty()) prefetch(cells.data());
}

std::size_t BucketCensus::find(const Cells& cells, BytesView bucket, std::uint64_t bucket_hash) {
  const auto hash = static_cast<std::uint32_t>(bucket_hash);
  auto at = std::ranges::lower_bound(cells, hash, {}, &Cell::hash);
  for (; at != cells.end() && at->hash == hash; ++at) {
    if (at->bucket->name == bucket) return static_cast<std::size_t>(at - cells.begin());
  }
  return cells.size();
}

std::optional<std::size_t> BucketCensus::add_cell(Slot slot, BytesView bucket,
                                                  std::uint64_t bucket_hash) {
  if (cell_count_ >= kCellsMax) return std::nullopt;
  auto known = buckets_.find(bucket);
  if (known == buckets_.end()) {
    if (buckets_.size() >= kBucketsMax) return std::nullopt;
    known = buckets_.emplace(bucket, Bucket{}).first;
    known->second.name = known->first;
  }
  std::vector<std::uint16_t>& slots = known->second.slots;
  slots.insert(std::ranges::lower_bound(slots, to_number(slot)), to_number(slot));
  ++cell_count_;
  Cells& cells = cells_of(slot);
  const Cell cell{.bucket = &known->second, .hash = static_cast<std::uint32_t>(bucket_hash)};
  const auto at = cells.insert(std::ranges::lower_bound(cells, cell.hash, {}, &Cell::hash), cell);
  return static_cast<std::size_t>(at - cells.begin());
}

void BucketCensus::remove_cell(Slot slot, std::size_t index) {
  Cells& cells = cells_of(slot);
  Bucket& bucket = *cells[index].bucket;
  bucket.counts -= cells[index].counts();
  total_ -= cells[index].counts();
  cells.erase(cells.begin() + static_cast<std::ptrdiff_t>(index));
  --cell_count_;
  bucket.slots.erase(std::ranges::lower_bound(bucket.slots, to_number(slot)));
  if (bucket.slots.empty()) buckets_.erase(buckets_.find(bucket.name));
}

void BucketCensus::note_change(const KeyRef& key, const ObjectShape& before,
                               const ObjectShape& after) {
  if (before == after) return;
  Cells& cells = cells_of(key.slot());
  std::size_t index = find(cells, key.bucket, key.bucket_hash);
  if (index == cells.size()) {
    if (before.bytes != 0) return recount(key.slot());  // the store changed by other means
    const auto added = add_cell(key.slot(), key.bucket, key.bucket_hash);
    if (!added) return give_up(key.slot());
    index = *added;
  }
  // Negative differences wrap around, and the additions wrap back.
  BucketCounts difference = counts_of_object(key, after);
  difference -= counts_of_object(key, before);
  append_change(key.slot(), key.bucket, difference);
  add_to_cell(key.slot(), index, difference);
}

void BucketCensus::add_to_cell(Slot slot, std::size_t index, const BucketCounts& difference) {
  Cell& cell = cells_of(slot)[index];
  cell.bytes += difference.bytes;
  cell.keys += static_cast<std::uint32_t>(difference.keys);
  cell.tombstones += static_cast<std::uint32_t>(difference.tombstones);
  cell.keys_with_siblings += static_cast<std::uint32_t>(difference.keys_with_siblings);
  cell.bucket->counts += difference;
  total_ += difference;
  if (cell.keys == 0 && cell.tombstones == 0 && cell.bytes == 0) remove_cell(slot, index);
}

BucketCounts BucketCensus::counts_in(const Bucket& bucket, Slot slot) const {
  const std::unique_ptr<Page>& page = pages_[to_number(slot) / kSlotsPerPage];
  if (!page) return {};
  const Cells& cells = (*page)[to_number(slot) % kSlotsPerPage];
  const std::size_t index = find(cells, bucket.name, hash64(bucket.name));
  return index < cells.size() ? cells[index].counts() : BucketCounts{};
}

void BucketCensus::forget(BytesView bucket) {
  const std::uint64_t hash = hash64(bucket);
  for (auto at = buckets_.find(bucket); at != buckets_.end(); at = buckets_.find(bucket)) {
    const auto slot = static_cast<Slot>(at->second.slots.back());
    const std::size_t index = find(cells_of(slot), bucket, hash);
    BucketCounts difference;
    difference -= cells_of(slot)[index].counts();
    append_change(slot, bucket, difference);
    remove_cell(slot, index);
  }
}

SlotSet BucketCensus::slots_of(BytesView bucket) const {
  SlotSet slots = uncounted_;
  if (const auto known = buckets_.find(bucket); known != buckets_.end()) {
    for (const std::uint16_t slot : known->second.slots) slots.set(slot);
  }
  return slots;
}

std::optional<LiveBytes::Records> BucketCensus::live_records() const {
  if (uncounted_.count() > kSlotCount / 64) return std::nullopt;
  const std::size_t prefix_bytes = object_key({"", ""}).size();
  LiveBytes::Records records{total_.keys + total_.tombstones, total_.bytes};
  for (const auto& [name, bucket] : buckets_) {
    records.bytes += (bucket.counts.keys + bucket.counts.tombstones) * (prefix_bytes + name.size());
  }
  return records;
}

std::size_t BucketCensus::bucket_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(buckets_, [this](const auto& each) {
    return !is_item_keyspace(each.first) || !buckets_.contains(bucket_of_keyspace(each.first));
  }));
}

std::optional<bool> BucketCensus::has_objects_of(BytesView bucket) const {
  if (buckets_.contains(bucket) || buckets_.contains(item_keyspace_of(bucket))) return true;
  return uncounted_.any() ? std::nullopt : std::optional(false);
}

}  // namespace dynakv
