#include "dynakv/protocol/requests/scans/range_replica.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/requests/scans/item_pages.h"
#include "dynakv/protocol/requests/scans/scan_replica.h"
#include "dynakv/protocol/routing/request_parameters.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// Tombstones come in runs, so each further scan of a page reads this many times more.
constexpr std::size_t kRangeBatchGrowth = 4;

Status validate_request(const ReplicaItemRange& request) {
  return validate_item_range(request.envelope.bucket, request.envelope.key, request.range);
}

Result<ReplicaItemPage> read_page(Scanner& store, const ReplicaItemRange& request,
                                  const ScanOptions& options, WallTime wall) {
  const ItemRange& range = request.range;
  const Bytes prefix = object_key({request.envelope.bucket, request.envelope.key});
  Bytes first = prefix + range.start;
  Bytes last = range.stop.empty() ? end_of_prefix(prefix) : prefix + range.stop;
  ScanLimit budget(options.range_record_count, options.page_bytes);
  std::size_t wanted = range.count_max;
  ReplicaItemPage page;
  for (std::size_t batch = wanted; first < last; batch *= kRangeBatchGrowth) {
    const ScanLimit limit = budget.at_most(batch);
    auto records = range.is_reversed ? store.scan_backward(first, last, limit)
                                     : store.scan(Space::objects, first, last, limit);
    if (!records) return fail(records.error());
    for (auto& record : *records) {
      const auto is_live = shows_value(record.second, wall);
      if (!is_live) return fail(is_live.error());
      if (!*is_live && canary(Canary::range_omits_tombstones)) continue;
      budget.take(record);
      page.items.push_back({record.first.substr(prefix.size()), std::move(record.second)});
      if ((*is_live && --wanted == 0) || budget.is_reached()) return page;
    }
    if (!records->has_more()) break;
    if (range.is_reversed) {
      last = records->back().first;
    } else {
      first = records->next();
    }
    batch = std::min(batch, options.range_record_count);
  }
  page.is_last = true;
  return page;
}

}  // namespace

Result<ReplicaItemPage> RangeReplica::make_page(Now now, const ReplicaItemRange& request) {
  if (const Status valid = validate_request(request); !valid) return fail(valid.error());
  const Slot slot = hashes_of(request.envelope.bucket, request.envelope.key).slot();
  auto page = read_page(store_, request, options_, now.wall);
  if (!page) {
    if (page.error().code == ErrorCode::corruption) objects_.note_damage(slot);
    return page;
  }
  page->is_incomplete = !identity_.copy_counts(request.envelope.bucket, slot);
  page->reap_epoch = view_.reap_epoch();
  page->is_known = request.known != Hash128{} && request.known == digest_of_page(*page);
  if (page->is_known) page->items.clear();
  return page;
}

std::optional<ReadAhead> RangeReplica::reads_of(Now now, const Message& message) const {
  ReplicaItemRange request;
  if (const auto* asked = get_if<ItemRangeRequest>(&message.body)) {
    request = {{asked->head.bucket, asked->head.key, {}}, asked->range, {}};
  } else {
    request = get_as<ReplicaItemRange>(message.body);
  }
  if (!validate_request(request)) return std::nullopt;
  auto read = [request = std::move(request), options = options_, now](Scanner& store) {
    (void)read_page(store, request, options, now.wall);
  };
  return ReadAhead{.rehearse = std::move(read), .is_interactive = true};
}

}  // namespace dynakv
