#include "dynakv/protocol/repair/recovery_source.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// Slot ranges scanned for one page; many of them may be empty.
constexpr std::size_t kRecoveryRangesMax = 256;

/// The first store key at or after the cursor.
Bytes store_key_at(const ObjectCursor& cursor) {
  if (cursor.key.empty()) return begin_of_slot(cursor.slot);
  return object_key({cursor.bucket, cursor.key}) + '\0';
}

}  // namespace

std::size_t RecoverySource::page_bytes(Now now) const {
  return foreground_.is_busy(now.steady) ? std::min(options_.page_bytes, options_.busy_page_bytes)
                                         : options_.page_bytes;
}

void RecoverySource::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  const Origin origin{from, message.id};
  auto page = make_page(from, get_as<RecoveryRequest>(message.body), page_bytes(now));
  if (!page) return out.answer(origin, ReplicaError{page.error()});
  out.answer(origin, std::move(*page));
}

std::optional<ReadAhead> RecoverySource::reads_of(Now now, const NodeId& from,
                                                  const RecoveryRequest& request) const {
  if (!view_.has_layout()) return std::nullopt;
  const auto wanted = slots_to_send(from, request);
  if (!wanted) return std::nullopt;
  std::vector<KeyRange> ranges;
  for (const auto& [begin, end] : ranges_of(*wanted, request.from.slot)) {
    const bool is_in_slot = begin == request.from.slot;
    ranges.push_back(
        {is_in_slot ? store_key_at(request.from) : begin_of_slot(begin), begin_of_slot(end)});
    if (ranges.size() == kRecoveryRangesMax) break;
  }
  if (ranges.empty()) return std::nullopt;
  return reads_of_ranges(std::move(ranges), {options_.scan_count, page_bytes(now)});
}

Result<SlotSet> RecoverySource::slots_to_send(const NodeId& requester,
                                              const RecoveryRequest& request) const {
  const auto asked = set_of(request.slots);
  if (!asked) return fail(asked.error());
  if (request.slots.empty() || request.from.slot >= request.slots.back().end) {
    return fail(ErrorCode::invalid_argument, "the request names no slots");
  }
  SlotSet wanted = request.only_whole ? *asked & ~incomplete_here() : *asked;
  const SharedObjects shared(view_, identity_.id(), requester);
  // Skip slots known to be empty: requests for them repeat while other owners are down.
  SlotSet maybe_empty = wanted & trees_.sure_slots();
  for (const auto& [slot, digest] : request.known) {
    if (slot >= kSlotCount) return fail(ErrorCode::invalid_argument, "slot number out of range");
    const auto own = trees_.sure_digest_of(static_cast<Slot>(slot), shared);
    if (own == digest || own == 0) wanted.reset(slot);
    maybe_empty.reset(slot);
  }
  for (std::uint32_t slot = next_slot(maybe_empty, 0); slot < kSlotCount;
       slot = next_slot(maybe_empty, slot + 1)) {
    if (trees_.sure_digest_of(static_cast<Slot>(slot), shared) == 0) wanted.reset(slot);
  }
  return wanted;
}

Result<RecoveryPage> RecoverySource::make_page(const NodeId& requester,
                                               const RecoveryRequest& request,
                                               std::size_t bytes_max) {
  const auto wanted = slots_to_send(requester, request);
  if (!wanted) return fail(wanted.error());
  const SlotSet excluded = ~*wanted;
  const std::uint32_t end = request.slots.back().end;
  RecoveryPage page;
  page.next = request.from;
  std::size_t bytes = 0;
  std::size_t looked_at = 0;
  for (std::size_t scans = 0; scans < kRecoveryRangesMax; ++scans) {
    if (looked_at >= options_.scan_count || bytes >= bytes_max) break;
    const std::uint32_t slot = next_slot(*wanted, page.next.slot);
    if (slot != page.next.slot) page.next = {.slot = static_cast<std::uint16_t>(slot)};
    if (slot >= end) break;
    const ScanLimit limit(options_.scan_count - looked_at, bytes_max - bytes);
    const ScanStart start{.first = store_key_at(page.next), .slot_end = next_slot(excluded, slot)};
    auto scanned = scan_round_damage(store_, start, limit);
    if (!scanned) return fail(scanned.error());
    looked_at += scanned->records.size();
    const ObjectCursor behind{.slot = static_cast<std::uint16_t>(slot_of_place(scanned->next))};
    const bool is_through = scanned->is_last || scanned->has_damage;
    // Record the corruption even if its slot was not requested.
    if (scanned->has_damage) objects_.note_damage(static_cast<Slot>(behind.slot - 1));
    if (!add_records({requester, *wanted, bytes_max}, std::move(*scanned), page, bytes)) continue;
    if (is_through) page.next = behind;
  }
  if (page.next.slot >= end) page.next = {.slot = static_cast<std::uint16_t>(end)};
  SlotSet incomplete = *set_of(request.slots) & incomplete_here();
  for (std::uint32_t slot = page.next.slot + 1u; slot < end; ++slot) incomplete.reset(slot);
  page.incomplete = ranges_of(incomplete, request.from.slot);
  // After the objects: a tombstone that is reaped meanwhile is in one or the other.
  std::vector<SlotRange> ended;
  for (const SlotRange& asked : request.slots) {
    const SlotRange part{std::max(asked.first, request.from.slot),
                         std::min(asked.end, page.next.slot)};
    if (part.first < part.end) ended.push_back(part);
  }
  page.forgotten = fence_.forgotten_in(ended);
  return page;
}

void RecoverySource::skip_slot(Slot damaged, RecoveryPage& page) {
  objects_.note_damage(damaged);
  page.next = {.slot = static_cast<std::uint16_t>(to_number(damaged) + 1u)};
}

bool RecoverySource::add_records(const PageFilter& filter, ScannedPage&& scanned,
                                 RecoveryPage& page, std::size_t& bytes) {
  const int n_max = view_.layout().copies_max();
  for (auto& [store_key, object] : scanned.records) {
    if (bytes >= filter.bytes_max) return false;
    const auto parts = parse_object_key(store_key);
    if (!parts) {
      skip_slot(static_cast<Slot>(slot_of_place(store_key)), page);
      return false;
    }
    const std::uint32_t slot = to_number(parts->slot);
    if (!filter.slots[slot] || !view_.ring().owns(filter.requester, parts->slot, n_max)) {
      page.next = {.slot = static_cast<std::uint16_t>(next_slot(filter.slots, slot + 1))};
      return false;
    }
    page.next = {static_cast<std::uint16_t>(slot), Bytes(parts->bucket), Bytes(parts->key)};
    const int copies = view_.layout().copies_of(parts->bucket);
    if (!view_.ring().owns(filter.requester, parts->slot, copies)) continue;
    bytes += store_key.size() + object.size();
    page.records.push_back({Bytes(parts->bucket), Bytes(parts->key), std::move(object)});
  }
  return true;
}

}  // namespace dynakv
