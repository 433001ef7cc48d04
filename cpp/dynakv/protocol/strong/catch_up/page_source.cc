#include "dynakv/protocol/strong/catch_up/page_source.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {
namespace {

constexpr std::size_t kListedPartitionCountMax = 1024;
/// A page among new records is up to this many times as long, so that it outruns their writer.
constexpr int kNewRecordsFactor = 16;

std::size_t object_bytes_in(const StrongPage& page) {
  std::size_t bytes = 0;
  for (const RecoveryRecord& record : page.records) bytes += record.object.size();
  return bytes;
}

KeyRange remaining_range(const PartitionPageRequest& request) {
  const Bytes prefix = object_key({request.envelope.bucket, request.envelope.key});
  return {std::max(prefix, request.from), end_of_prefix(prefix)};
}

/// The store keys of the slot that can belong to the bucket, in order.
std::vector<KeyRange> ranges_in(BytesView bucket, Slot slot) {
  if (bucket == kOtherBuckets) {
    return {{begin_of_slot(to_number(slot)), begin_of_slot(to_number(slot) + 1U)}};
  }
  std::vector<KeyRange> ranges;
  for (const Bytes& keyspace : {Bytes(bucket), item_keyspace_of(bucket)}) {
    ranges.push_back({prefix_of_bucket(keyspace, slot), end_of_bucket(keyspace, slot)});
  }
  std::ranges::sort(ranges, {}, &KeyRange::first);
  return ranges;
}

}  // namespace

void PageSource::handle_message(Now, const NodeId& from, Message&& message, Outbox& out) {
  const auto* of_slots = get_if<SlotPageRequest>(&message.body);
  auto page = of_slots != nullptr ? make_page(from, *of_slots)
                                  : make_page(get_as<PartitionPageRequest>(message.body));
  if (!page) return out.answer({from, message.id}, ReplicaError{page.error()});
  // The requester relies on this node's layout and promises to keep earlier ballots out.
  if (of_slots != nullptr && of_slots->from.empty()) sync_votes(out);
  page->reap_epoch = uses_.shared.fence.epoch();
  out.answer({from, message.id}, std::move(*page));
}

ScanLimit PageSource::page_limit() const {
  return {uses_.shared.options.page_record_count, uses_.shared.options.page_bytes};
}

bool PageSource::has_recent_changes_for(const PartitionPageRequest& request) const {
  const PartitionName partition{Bytes(request.envelope.bucket), Bytes(request.envelope.key)};
  const Stamp applied = uses_.applied.of(partition.head());
  return applied > request.since &&
         uses_.shared.partitions.recent_changes().covers(partition, request.since, applied);
}

std::optional<ReadAhead> PageSource::reads_of(const PartitionPageRequest& request) const {
  if (request.envelope.bucket.empty() || has_recent_changes_for(request)) return std::nullopt;
  return reads_of_ranges({remaining_range(request)}, page_limit());
}

StrongPage PageSource::list_large_partitions() {
  const Shared& shared = uses_.shared;
  std::vector<PartitionName> large =
      shared.partitions.recent_changes().partitions(kListedPartitionCountMax);
  // This node may have started after their last change.
  for (const auto& [name, bucket] : shared.view.layout().buckets) {
    if (!bucket.is_single_partition) continue;
    PartitionName partition = locate(bucket, name, {}, false).partition;
    if (std::ranges::count(large, partition) == 0) large.push_back(std::move(partition));
  }
  StrongPage page;
  for (const PartitionName& partition : large) {
    const Stamp applied = uses_.applied.of(partition.head());
    if (applied == 0) continue;
    // A mark outlives the head of a cleared bucket for a while.
    Bytes head = object_key(partition.head());
    if (uses_.store.get(Space::objects, head).value_or(std::nullopt)) {
      page.marks.push_back({std::move(head), applied});
    }
  }
  return page;
}

Result<ScanResult> PageSource::scan_changes(const PartitionPageRequest& request, StrongPage& page) {
  const bool has_news = page.marks.front().applied > request.since;
  const auto [first, last] = remaining_range(request);
  auto records =
      uses_.store.scan(Space::objects, first, last, has_news ? page_limit() : ScanLimit(1));
  if (records && has_news && records->has_more()) page.next = records->next();
  return records;
}

Result<ScanResult> PageSource::look_up_changes(const PartitionPageRequest& request,
                                               StrongPage& page) {
  sometimes(StrongSometimes::page_was_made_by_name);
  const PartitionName partition{Bytes(request.envelope.bucket), Bytes(request.envelope.key)};
  const Bytes prefix = object_key(partition.head());
  const Bytes first = remaining_range(request).first.substr(prefix.size());
  const Stamp until = request.until != 0 ? request.until : page.marks.front().applied;
  std::vector<BytesView> names = uses_.shared.partitions.recent_changes().names(
      partition, {request.since, until}, first, uses_.shared.options.page_record_count + 1);
  if (first.empty()) names.insert(names.begin(), BytesView());
  ScanResult records(page_limit());
  for (const BytesView name : names) {
    Bytes key = prefix + Bytes(name);
    if (records.has_more()) {
      page.next = records.next();
      break;
    }
    auto record = uses_.store.get(Space::objects, key);
    if (!record) return fail(record.error());
    // One that was reaped counts towards the limit, and has the stamp zero.
    records.add(std::move(key), std::move(*record).value_or(Bytes()));
  }
  return records;
}

Result<StrongPage> PageSource::make_page(const PartitionPageRequest& request) {
  if (request.envelope.bucket.empty()) return list_large_partitions();
  const Shared& shared = uses_.shared;
  const KeyRef head(request.envelope.bucket, request.envelope.key);
  if (shared.view.strong_properties_of(head.bucket) == nullptr ||
      !is_collection_head(head.bucket, head.key)) {
    return fail(ErrorCode::invalid_argument, "the request names no strong collection");
  }
  if (request.follows_epoch) shared.fence.follow(request.envelope.layout.reap_epoch);
  StrongPage page{.marks = {{{}, uses_.applied.of(head)}}};
  if (canary(StrongCanary::mark_is_end_of_changes)) {
    page.marks.front().applied =
        shared.partitions.recent_changes().end_of({Bytes(head.bucket), Bytes(head.key)});
  }
  if (const auto [first, last] = remaining_range(request); first >= last) return page;
  PartitionPageRequest rest = request;
  for (int count = 1;; ++count) {
    const auto last = add_changes(rest, page);
    if (!last) return fail(last.error());
    const bool is_new = request.until != 0 && *last > request.until;
    if (!is_new || page.next.empty() || count == kNewRecordsFactor ||
        object_bytes_in(page) >= kNewRecordsFactor * shared.options.page_bytes) {
      return page;
    }
    rest.from = std::exchange(page.next, {});
  }
}

Result<Stamp> PageSource::add_changes(const PartitionPageRequest& request, StrongPage& page) {
  const KeyRef head(request.envelope.bucket, request.envelope.key);
  Stamp last = 0;
  auto records = has_recent_changes_for(request) ? look_up_changes(request, page)
                                                 : scan_changes(request, page);
  if (!records) {
    if (records.error().code == ErrorCode::corruption) uses_.objects.note_damage(head.slot());
    return fail(records.error());
  }
  for (auto& [store_key, object] : *records) {
    const auto parts = parse_object_key(store_key);
    const auto stamp = decode_stamp(object);
    if (!parts || !stamp) return fail(ErrorCode::corruption, "a record cannot be read");
    last = *stamp;
    if (last <= request.since || (request.held.contains(last) && parts->key != head.key)) continue;
    page.records.push_back({Bytes(parts->bucket), Bytes(parts->key), std::move(object)});
  }
  return last;
}

Result<StrongPage> PageSource::make_page(const NodeId& requester, const SlotPageRequest& request) {
  const Shared& shared = uses_.shared;
  const Bytes& bucket = request.bucket;
  const auto asked = set_of(request.slots);
  if (!asked || shared.view.strong_properties_of(bucket) == nullptr) {
    return fail(ErrorCode::invalid_argument, "the request names no slots of a strong bucket");
  }
  if (!shared.voter.may_vote()) return fail(ErrorCode::not_ready, "this node cannot vote yet");
  if (request.follows_epoch) shared.fence.follow(request.layout.reap_epoch);
  for (const auto& [slot, ballot] : request.fences) {
    if (slot < kSlotCount) shared.promises.raise(static_cast<Slot>(slot), {ballot});
  }
  Building building{{}, page_limit(), shared.options.page_scan_count};
  SlotSet wanted = *asked;
  if (const auto own = shared.voter.backlogs().find(bucket); own != shared.voter.backlogs().end()) {
    building.page.incomplete = ranges_of(wanted & own->second.lacking);
    if (!request.accepts_loss) wanted &= ~own->second.lacking;
  }
  SlotSet with_items = ~SlotSet();
  if (bucket != kOtherBuckets) {
    with_items = uses_.objects.census().slots_of(item_keyspace_of(bucket));
    wanted &= with_items | uses_.objects.census().slots_of(bucket);
  }
  SlotSet equal;
  const SharedObjects in_common(shared.view, shared.identity.id(), requester);
  for (const auto& [slot, digest] : request.known) {
    if (slot >= kSlotCount || !wanted[slot]) continue;
    equal[slot] = uses_.trees.sure_digest_of(static_cast<Slot>(slot), in_common) == digest;
    if (equal[slot] && (digest == 0 || !with_items[slot])) wanted.reset(slot);
  }
  for (std::uint32_t number = next_slot(wanted, slot_of_place(request.from));
       number < kSlotCount && building.page.next.empty(); number = next_slot(wanted, number + 1)) {
    const auto slot = static_cast<Slot>(number);
    if (building.is_full()) {
      building.page.next = begin_of_slot(number);
    } else if (equal[number]) {
      if (Status added = add_marks(bucket, slot, building); !added) return fail(added.error());
    } else {
      for (const auto& [first, last] : ranges_in(bucket, slot)) {
        if (!building.page.next.empty()) break;
        const Status added = add_records(bucket, std::max(first, request.from), last, building);
        if (!added) return fail(added.error());
      }
    }
  }
  if (canary(StrongCanary::copy_skips_marks)) building.page.marks.clear();
  return std::move(building.page);
}

Status PageSource::add_marks(BytesView bucket, Slot slot, Building& building) {
  --building.scans_left;
  auto marks = uses_.applied.marks_of(slot);
  if (!marks) return fail(marks.error());
  for (AppliedMark& mark : *marks) {
    const auto parts = parse_object_key(mark.head);
    if (!parts || uses_.shared.view.layout().listed_name_of(parts->bucket) != bucket) continue;
    if (!building.limit.is_reached()) building.limit.take({mark.head, {}});
    building.page.marks.push_back(std::move(mark));
  }
  return {};
}

Status PageSource::add_records(BytesView bucket, Bytes first, const Bytes& last,
                               Building& building) {
  StrongPage& page = building.page;
  while (first < last) {
    if (building.is_full()) {
      page.next = std::move(first);
      return {};
    }
    --building.scans_left;
    auto records = uses_.store.scan(Space::objects, first, last, building.limit);
    if (!records) {
      const auto slot = static_cast<Slot>(slot_of_place(first));
      if (records.error().code == ErrorCode::corruption) uses_.objects.note_damage(slot);
      return fail(records.error());
    }
    first = records->has_more() ? records->next() : last;
    for (auto& record : *records) {
      building.limit.take(record);
      const auto parts = parse_object_key(record.first);
      if (!parts) return fail(ErrorCode::corruption, "an object record has a malformed key");
      if (uses_.shared.view.layout().listed_name_of(parts->bucket) != bucket) {
        first = std::max(first, end_of_bucket(parts->bucket, parts->slot));
        continue;
      }
      const Location location = locate_record(parts->bucket, parts->key);
      Bytes head = record.first.substr(0, record.first.size() - location.name.size());
      if (location.partition.has_items() &&
          (page.marks.empty() || page.marks.back().head != head)) {
        page.marks.push_back({std::move(head), uses_.applied.of(location.partition.head())});
      }
      if (location.name.empty() && canary(StrongCanary::copy_skips_heads)) continue;
      page.records.push_back({Bytes(parts->bucket), Bytes(parts->key), std::move(record.second)});
    }
  }
  return {};
}

}  // namespace dynakv::strong
