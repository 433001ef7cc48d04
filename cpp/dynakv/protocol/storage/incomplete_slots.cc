#include "dynakv/protocol/storage/incomplete_slots.h"

#include <bit>
#include <cstring>
#include <utility>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

Bytes encode_slot_ranges(const SlotSet& slots) {
  Bytes record;
  ByteWriter out(record);
  for (const auto& [first, end] : ranges_of(slots)) {
    out.fixed(first);
    out.fixed(end);
  }
  return record;
}

Result<SlotSet> decode_slot_ranges(BytesView record) {
  std::vector<SlotRange> ranges;
  ByteReader in(record);
  while (in.ok() && !in.at_end()) {
    const auto first = in.fixed<std::uint16_t>();
    ranges.push_back({first, in.fixed<std::uint16_t>()});
  }
  const auto slots = set_of(ranges);
  if (!in.ok() || !slots) {
    return fail(ErrorCode::corruption, "the record of incomplete slots is malformed");
  }
  return slots;
}

}  // namespace

std::uint32_t next_slot(const SlotSet& slots, std::uint32_t from) {
  // A bitset has no standard way to skip whole words, but every library stores them in this order.
  static_assert(sizeof(SlotSet) == kSlotCount / 8 && std::endian::native == std::endian::little);
  for (; from < kSlotCount; from += 64 - from % 64) {
    std::uint64_t word = 0;
    std::memcpy(&word, reinterpret_cast<const char*>(&slots) + from / 64 * sizeof(word),
                sizeof(word));
    word >>= from % 64;
    if (word != 0) return from + static_cast<std::uint32_t>(std::countr_zero(word));
  }
  return kSlotCount;
}

SlotSet first_slots(const SlotSet& slots, std::uint32_t from, std::size_t count_max) {
  SlotSet first;
  std::uint32_t slot = next_slot(slots, from);
  for (; slot < kSlotCount && count_max > 0; --count_max) {
    first.set(slot);
    slot = next_slot(slots, slot + 1);
  }
  return first;
}

std::vector<SlotRange> ranges_of(const SlotSet& slots, std::uint32_t from) {
  std::vector<SlotRange> ranges;
  std::uint32_t first = next_slot(slots, from);
  while (first < kSlotCount) {
    std::uint32_t end = first + 1;
    while (end < kSlotCount && slots[end]) ++end;
    ranges.push_back({static_cast<std::uint16_t>(first), static_cast<std::uint16_t>(end)});
    first = next_slot(slots, end);
  }
  return ranges;
}

Result<SlotSet> set_of(const std::vector<SlotRange>& ranges) {
  SlotSet slots;
  std::uint32_t behind = 0;
  for (const auto& [first, end] : ranges) {
    if (first < std::exchange(behind, end) || first >= end || end > kSlotCount) {
      return fail(ErrorCode::invalid_argument, "the slot ranges are invalid or out of order");
    }
    for (std::uint32_t slot = first; slot < end; ++slot) slots.set(slot);
  }
  return slots;
}

SlotSet read_slot_bits(ByteReader& in) {
  const BytesView bits = in.string();
  SlotSet slots;
  if (!bits.empty() && bits.size() != kSlotCount / 8) in.refuse();
  for (std::size_t slot = 0; in.ok() && slot < bits.size() * 8; ++slot) {
    slots[slot] = (static_cast<unsigned char>(bits[slot / 8]) >> (slot % 8) & 1) != 0;
  }
  return slots;
}

Bytes bits_of(const SlotSet& slots) {
  if (slots.none()) return {};
  Bytes bits(kSlotCount / 8, '\0');
  for (std::uint32_t slot = next_slot(slots, 0); slot < kSlotCount;
       slot = next_slot(slots, slot + 1)) {
    bits[slot / 8] = static_cast<char>(bits[slot / 8] | 1 << slot % 8);
  }
  return bits;
}

Status IncompleteSlots::load(std::uint64_t previous_run) {
  const auto lacking = load_record(kIncompleteKey);
  if (!lacking) return fail(lacking.error());
  const auto catching_up = load_record(kCatchingUpKey);
  if (!catching_up) return fail(catching_up.error());
  slots_ = *lacking | *catching_up;
  count_ = slots_.count();
  catching_up_ = *catching_up & ~*lacking;
  catching_up_count_ = catching_up_.count();
  has_catch_up_record_ = catching_up->any();
  return load_spared(previous_run);
}

Result<SlotSet> IncompleteSlots::load_record(BytesView key) const {
  const auto record = store_.get(Space::node_state, key);
  if (!record) return fail(record.error());
  return decode_slot_ranges(record->value_or(Bytes()));
}

Status IncompleteSlots::load_spared(std::uint64_t previous_run) {
  const auto record = store_.get(Space::node_state, kSparedKey);
  if (!record) return fail(record.error());
  if (!record->has_value()) return {};
  has_spared_record_ = is_spared_changed_ = is_changed_ = true;
  ByteReader in(**record);
  if (in.fixed<std::uint64_t>() != previous_run) return {};
  while (in.ok() && !in.at_end()) {
    std::vector<BytesView> buckets;
    for (std::uint64_t count = in.varint(); count > 0 && in.ok(); --count) {
      buckets.push_back(in.string());
    }
    const auto slots = decode_slot_ranges(in.string());
    if (!slots) return fail(slots.error());
    for (const BytesView bucket : buckets) spared_[Bytes(bucket)] = *slots;
    partial_ |= *slots & lacking();
  }
  if (in.ok()) return {};
  return fail(ErrorCode::corruption, "the record of spared buckets is malformed");
}

void IncompleteSlots::gain(const SlotSet& slots, SlotsByBucket kept) {
  if (slots.none()) return;
  const SlotSet complete = ~lacking();
  for (auto& [bucket, held] : kept) {
    const auto before = spared_.find(bucket);
    const SlotSet was_spared = before != spared_.end() ? before->second & partial_ : SlotSet();
    held = (held & slots & complete) | (was_spared & (held | ~slots));
  }
  for (auto slot = next_slot(slots, 0); slot < kSlotCount; slot = next_slot(slots, slot + 1)) {
    add(static_cast<Slot>(slot));
  }
  spare_none();
  spared_ = std::move(kept);
  for (const auto& [bucket, held] : spared_) partial_ |= held;
  is_spared_changed_ = is_changed_ = true;
}

void IncompleteSlots::spare_none() {
  if (spared_.empty()) return;
  spared_.clear();
  partial_.reset();
  is_spared_changed_ = is_changed_ = true;
}

bool IncompleteSlots::spares(Slot slot, BytesView keyspace) const {
  if (!partial_[to_number(slot)]) return false;
  auto at = spared_.find(bucket_of_keyspace(keyspace));
  if (at == spared_.end()) at = spared_.find(kOtherBuckets);
  return at != spared_.end() && at->second[to_number(slot)];
}

void IncompleteSlots::catch_up_all() {
  catching_up_ = ~lacking();
  catching_up_count_ = catching_up_.count();
  slots_.set();
  count_ = kSlotCount;
  is_changed_ = true;
}

void IncompleteSlots::add_all() {
  spare_none();
  is_changed_ = is_changed_ || count_ != kSlotCount || catching_up_count_ > 0;
  catching_up_.reset();
  catching_up_count_ = 0;
  slots_.set();
  count_ = kSlotCount;
}

void IncompleteSlots::lose(Slot slot) {
  add(slot);
  lost_.set(to_number(slot));
  has_lost_ = true;
}

void IncompleteSlots::add(Slot slot) {
  if (partial_[to_number(slot)]) is_spared_changed_ = is_changed_ = true;
  partial_.reset(to_number(slot));
  // The record may still name a slot that has become complete since it was written.
  is_spared_changed_ = is_spared_changed_ || has_spared_record_;
  if (contains(slot)) return;
  is_changed_ = true;
  if (!catching_up_[to_number(slot)]) {
    slots_.set(to_number(slot));
    ++count_;
    return;
  }
  // What the slot has merged while it caught up may be lost too.
  catching_up_.reset(to_number(slot));
  --catching_up_count_;
  lost_.set(to_number(slot));
  has_lost_ = true;
}

void IncompleteSlots::remove(Slot slot) {
  if (!slots_[to_number(slot)]) return;
  catching_up_count_ -= catching_up_[to_number(slot)] ? 1 : 0;
  catching_up_.reset(to_number(slot));
  slots_.reset(to_number(slot));
  partial_.reset(to_number(slot));
  --count_;
  is_changed_ = true;
}

void IncompleteSlots::save(std::uint64_t run) {
  if (!is_changed_) return;
  is_changed_ = false;
  save_record(kIncompleteKey, lacking());
  const bool had_record = std::exchange(has_catch_up_record_, catching_up_count_ > 0);
  if (had_record || has_catch_up_record_) save_record(kCatchingUpKey, catching_up_);
  if (partial_.none()) spared_.clear();
  if (std::exchange(is_spared_changed_, false) || (has_spared_record_ && spared_.empty()))
    save_spared(run);
}

void IncompleteSlots::save_spared(std::uint64_t run) {
  const bool had_record = std::exchange(has_spared_record_, !spared_.empty());
  if (spared_.empty()) return had_record ? store_.erase(Space::node_state, kSparedKey) : void();
  // Buckets with the same N share their slots.
  std::map<Bytes, std::vector<BytesView>> buckets_by_slots;
  for (const auto& [bucket, slots] : spared_) {
    buckets_by_slots[encode_slot_ranges(slots & partial_)].push_back(bucket);
  }
  Bytes record;
  ByteWriter out(record);
  out.fixed(run);
  for (const auto& [slots, buckets] : buckets_by_slots) {
    out.varint(buckets.size());
    for (const BytesView bucket : buckets) out.string(bucket);
    out.string(slots);
  }
  store_.put(Space::node_state, kSparedKey, record);
}

void IncompleteSlots::save_record(BytesView key, const SlotSet& slots) {
  if (slots.none()) return store_.erase(Space::node_state, key);
  store_.put(Space::node_state, key, encode_slot_ranges(slots));
}

}  // namespace dynakv
