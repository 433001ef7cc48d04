#include "dynakv/protocol/client/feed/feed_scan.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr std::uint32_t kScannedKeysMax = 1024;
constexpr std::uint32_t kScannedItemsMax = 256;
constexpr std::size_t kCollectionsAtOnce = 8;

Bytes collection_prefix_of(BytesView item) {
  return item_key(split_item_key(item).partition_key, {});
}

}  // namespace

FeedScan::FeedScan(BytesView bucket, const BucketProperties& properties, const ScanPosition& from)
    : bucket_(bucket),
      is_strong_(properties.is_strong()),
      has_collections_(traits_of(properties.kind).is_reaped),
      next_{from.stage, from.place, {}} {
  if (!from.last_item.empty())
    found_.push_back({Found::Kind::collection, from.last_item + '\0', next_});
}

std::vector<AnyOperation> FeedScan::requests(const OperationOptions& options) const {
  std::vector<AnyOperation> requests;
  if (found_.empty() && next_.stage != ScanPosition::Stage::done) {
    const Bytes keyspace =
        next_.stage == ScanPosition::Stage::items ? item_keyspace_of(bucket_) : bucket_;
    requests.emplace_back(
        ScanOperation{{keyspace, {}, next_.place, kScannedKeysMax, true}, options});
  }
  for (const Found& each : found_) {
    if (each.kind != Found::Kind::collection || requests.size() == kCollectionsAtOnce) break;
    const ItemRange range{.start = Bytes(split_item_key(each.key).sort_key),
                          .count_max = kScannedItemsMax};
    requests.emplace_back(
        RangeOperation{item_keyspace_of(bucket_), collection_prefix_of(each.key), range, options});
  }
  return requests;
}

Status FeedScan::take(std::span<Reply> replies) {
  Status status;
  std::vector<Found> items;
  // What has succeeded is kept, or an overloaded node that always refuses one would stop the scan.
  for (std::size_t i = 0; i < replies.size(); ++i) {
    Body& outcome = replies[i].outcome;
    if (const auto* error = get_if<ErrorReply>(&outcome)) {
      if (found_.empty()) return fail(error->error);
      if (status) status = fail(error->error);
      items.push_back(found_[i]);
    } else if (auto* page = get_if<ScanReply>(&outcome)) {
      take_page(*page);
      return {};
    } else {
      std::ranges::move(items_of(found_[i], get_as<ItemRangeReply>(outcome)),
                        std::back_inserter(items));
    }
  }
  found_.erase(found_.begin(), found_.begin() + static_cast<std::ptrdiff_t>(replies.size()));
  found_.insert(found_.begin(), items.begin(), items.end());
  return status;
}

void FeedScan::take_page(ScanReply& page) {
  const ScanPosition::Stage stage = next_.stage;
  const Bytes keyspace = stage == ScanPosition::Stage::items ? item_keyspace_of(bucket_) : bucket_;
  for (auto& [name] : page.names) {
    if (stage == ScanPosition::Stage::keys || !is_strong_) {
      ScanPosition after{stage, place_behind({keyspace, name}), {}};
      found_.push_back({stage == ScanPosition::Stage::keys ? Found::Kind::key : Found::Kind::item,
                        std::move(name), std::move(after)});
    } else if (Bytes collection = collection_prefix_of(name);
               found_.empty() || found_.back().key != collection) {
      const Bytes last = collection + Bytes(kSortKeyBytesMax, '\xff');
      found_.push_back({Found::Kind::collection,
                        std::move(collection),
                        {stage, place_behind({keyspace, last}), {}}});
    }
  }
  if (!page.next.empty()) {
    next_.place = std::max(page.next, found_.empty() ? Bytes() : found_.back().after.place);
  } else {
    next_ = {.stage = stage == ScanPosition::Stage::keys && has_collections_
                          ? ScanPosition::Stage::items
                          : ScanPosition::Stage::done};
  }
  found_.push_back({Found::Kind::mark, {}, next_});
}

std::vector<FeedScan::Found> FeedScan::items_of(const Found& collection,
                                                const ItemRangeReply& page) const {
  const Bytes prefix = collection_prefix_of(collection.key);
  std::vector<Found> items;
  for (const EncodedItem& item : page.items) {
    const Bytes key = prefix + item.sort_key;
    items.push_back(
        {Found::Kind::item, key, {ScanPosition::Stage::items, collection.after.place, key}});
  }
  items.push_back({page.next.empty() ? Found::Kind::mark : Found::Kind::collection,
                   prefix + page.next, collection.after});
  return items;
}

}  // namespace dynakv
