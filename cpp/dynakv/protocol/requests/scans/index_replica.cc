#include "dynakv/protocol/requests/scans/index_replica.h"

#include <algorithm>
#include <array>

#include "dynakv/domain/index/index_canary.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {
namespace {

Result<ReplicaScanPage> list_entries(Scanner& store, std::uint64_t id, const ScanQuestion& question,
                                     ScanLimit limit) {
  const IndexRange& asked = question.entries;
  const Bytes prefix = index_key(kEntryPrefix, id);
  const Bytes oversize_end(canary(IndexCanary::oversize_is_not_listed) ? "" : "\x01");
  std::array ranges{KeyRange{{}, oversize_end},
                    KeyRange{std::max(asked.first, oversize_end), asked.last}};
  if (asked.is_reversed) std::ranges::reverse(ranges);
  ReplicaScanPage page;
  for (auto& [first, last] : ranges) {
    if (!question.from.empty() && asked.is_reversed) last = std::min(last, question.from);
    if (!question.from.empty() && !asked.is_reversed) first = std::max(first, question.from + '\0');
    if (first >= last) continue;
    const auto records = asked.is_reversed
                             ? store.scan_backward(prefix + first, prefix + last, limit)
                             : store.scan(Space::objects, prefix + first, prefix + last, limit);
    if (!records) return fail(records.error());
    for (const auto& record : *records) {
      page.names.push_back({record.first.substr(prefix.size())});
      limit.take(record);
    }
    if (!records->has_more()) continue;
    page.next = page.names.back().name;
    break;
  }
  return page;
}

}  // namespace

ScanLimit IndexReplica::limit_of(const ScanQuestion& question) const {
  return {std::clamp<std::size_t>(question.count_max, 1, needs_.options.record_count),
          needs_.options.page_bytes};
}

Result<ReplicaScanPage> IndexReplica::make_page(const ScanQuestion& question) {
  const BucketIndex* listed =
      find_index(needs_.view.layout(), question.bucket, question.entries.index);
  if (listed == nullptr) return ReplicaScanPage{};
  const auto index = needs_.table.indexes().find(listed->id);
  if (index == needs_.table.indexes().end()) {
    return ReplicaScanPage{.incomplete = ranges_of(SlotSet().set())};
  }
  auto page = list_entries(needs_.store, listed->id, question, limit_of(question));
  if (page) {
    page->incomplete = ranges_of(uncounted_slots(index->second));
  } else if (page.error().code == ErrorCode::corruption) {
    needs_.table.note_corrupt(listed->id);
  }
  return page;
}

SlotSet IndexReplica::uncounted_slots(const IndexTable::Index& index) const {
  SlotSet slots = canary(IndexCanary::unbuilt_slot_counts) ? SlotSet() : index.unbuilt;
  if (canary(IndexCanary::incomplete_slot_counts)) return slots;
  if (needs_.view.layout().properties_of(index.bucket).is_strong()) {
    slots |= needs_.lacking_votes(index.bucket);
  }
  if (needs_.identity.all_copies_count()) return slots;
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (!needs_.identity.copy_counts(index.bucket, static_cast<Slot>(slot))) slots.set(slot);
  }
  return slots;
}

std::optional<ReadAhead> IndexReplica::reads_of(const ScanQuestion& question) const {
  if (!needs_.view.has_layout()) return std::nullopt;
  const BucketIndex* listed =
      find_index(needs_.view.layout(), question.bucket, question.entries.index);
  if (listed == nullptr) return std::nullopt;
  auto read = [id = listed->id, question, limit = limit_of(question)](Scanner& store) {
    (void)list_entries(store, id, question, limit);
  };
  return ReadAhead{.rehearse = std::move(read), .is_interactive = true};
}

}  // namespace dynakv
