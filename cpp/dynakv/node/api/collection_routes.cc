// The collections of a bucket, and ranges of their items.
#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/domain/object/item_key.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/node/api/documents.h"
#include "dynakv/node/api/paging.h"
#include "dynakv/node/api/routes.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::api {
namespace {

constexpr std::size_t kPageBytesMax = std::size_t{4} << 20;
/// Of one scan or range read whose keys are not returned to the client.
constexpr std::uint32_t kInnerPageSize = 256;

Bytes sort_key_bound(const Query& query, const char* name) {
  Bytes bound = query.bytes(name);
  if (bound.size() > kSortKeyBytesMax) refuse(std::string(name) + " is longer than any sort key");
  return bound;
}

ItemRange range_in(const Query& query) {
  const Bytes prefix = sort_key_bound(query, "prefix");
  ItemRange range{.start = std::max(sort_key_bound(query, "start"), prefix),
                  .is_reversed = query.flag("reverse")};
  const auto end_before = [&range](const Bytes& stop) {
    if (!stop.empty() && (range.stop.empty() || stop < range.stop)) range.stop = stop;
  };
  end_before(sort_key_bound(query, "stop"));
  end_before(end_of_prefix(prefix));
  const Bytes after = after_in(query);
  if (after.size() > kSortKeyBytesMax) refuse("after is longer than any sort key");
  const Bytes cursor = from_opaque_text(query.bytes("cursor"), "cursor");
  if (cursor.size() > kSortKeyBoundBytesMax) refuse("cursor is malformed");
  if (range.is_reversed) {
    end_before(after);
    end_before(cursor);
  } else {
    range.start = std::max({range.start, after.empty() ? after : after + '\0', cursor});
  }
  return range;
}

bool is_empty(const ItemRange& range) { return !range.stop.empty() && range.start >= range.stop; }

bool has_value(const Object& object, WallTime wall) {
  if (traits_of(object.kind()).has_entries) return read_typed(object, wall).type != DataType::none;
  return !shown_siblings(object, wall).empty();
}

/// The position in a scan after the last item that the collection could have.
Bytes place_behind_collection(BytesView keyspace, BytesView name) {
  return place_behind({keyspace, item_key(name, Bytes(kSortKeyBytesMax, '\xff'))});
}

/// A scan also lists expired items, those that only a stale replica has, and the heads of empty
/// strong collections. The search begins at `first`, the first stored key that the scan listed.
Task<bool> has_item(const RoutedCall& call, BytesView first) {
  const auto [name, sort_key] = split_item_key(first);
  RangeOperation read{call.keyspace,
                      item_key(name, {}),
                      {.start = Bytes(sort_key), .count_max = 1},
                      call.query.options("r")};
  while (call.time_left() > Duration{}) {
    co_await call.share.pace();
    read.options.timeout = std::min(kServiceTimeout, std::max(call.time_left(), milliseconds(1)));
    Outcome outcome = co_await call.caller.run(read);
    const auto& page = reply_or_throw<ItemRangeReply>(outcome);
    for (const EncodedItem& item : page.items) {
      call.share.spend(item.object.size());
      if (has_value(value_or_throw(decode_object(item.object)), call.caller.wall())) co_return true;
    }
    if (page.next.empty()) co_return false;
    read.range.continue_at(page.next);
    read.range.count_max = kInnerPageSize;
  }
  throw RequestFailed(ErrorCode::timeout, "listing the collections took longer than " +
                                              std::to_string(kTimeoutSecondsMax) + " s");
}

/// A delete of what was read of the item, so that a concurrent put survives.
WriteOperation delete_of(const RoutedCall& call, BytesView sort_key, const Object& object) {
  WriteOperation write{.bucket = call.keyspace,
                       .key = call.key + Bytes(sort_key),
                       .kind = WriteKind::remove,
                       .has_context = true,
                       .context = object.context(),
                       .options = call.query.options("w")};
  write.context_scope = context_scope(write.bucket, write.key);
  write.observation = encode_observation(observe_read(object, call.caller.wall()));
  return write;
}

/// Adds the number of deleted items to `deleted`, also if it throws.
Task<> delete_window(const RoutedCall& call, std::span<const EncodedItem> items,
                     std::size_t& deleted) {
  co_await call.share.pace();
  std::vector<AnyOperation> deletes;
  for (const EncodedItem& item : items) {
    call.share.spend(item.object.size());
    const Object object = value_or_throw(decode_object(item.object));
    if (has_value(object, call.caller.wall())) {
      deletes.emplace_back(delete_of(call, item.sort_key, object));
    }
  }
  if (deletes.empty()) co_return;
  const std::vector<Outcome> outcomes =
      co_await call.caller.service().run(call.caller.proof, deletes);
  const ErrorReply* failure = nullptr;
  for (const Outcome& outcome : outcomes) {
    const auto* failed = get_if<ErrorReply>(&outcome);
    if (failed == nullptr && !get_as<WriteReply>(outcome).has_siblings) ++deleted;
    // A strong item that has changed since the read stays.
    if (failed == nullptr || failed->error.code == ErrorCode::condition_failed) continue;
    if (failure == nullptr || failed->in_doubt) failure = failed;
  }
  if (failure != nullptr) throw RequestFailed(failure->error, failure->in_doubt);
}

/// Returns the sort key at which the range continues; empty at its end.
Task<Bytes> delete_range(const RoutedCall& call, std::size_t& deleted) {
  const std::size_t limit = call.query.find("limit") ? call.query.page_size() : SIZE_MAX;
  RangeOperation read{call.keyspace, call.key, range_in(call.query), call.query.options("r")};
  WorkShare::Charge charge = call.share.charge_work();
  while (!is_empty(read.range)) {
    read.range.count_max =
        static_cast<std::uint32_t>(std::min<std::size_t>(kInnerPageSize, limit - deleted));
    Outcome outcome = co_await call.caller.run(read);
    const auto& page = reply_or_throw<ItemRangeReply>(outcome);
    std::size_t bytes = 0;
    for (const EncodedItem& item : page.items) bytes += item.object.size();
    charge.set(bytes);
    for (std::span<const EncodedItem> rest = page.items; !rest.empty();) {
      const auto window = rest.first(std::min(rest.size(), kOperationWindow));
      rest = rest.subspan(window.size());
      co_await delete_window(call, window, deleted);
      if (!rest.empty() && is_late(call)) co_return rest.front().sort_key;
    }
    if (page.next.empty() || deleted >= limit || is_late(call)) co_return page.next;
    read.range.continue_at(page.next);
  }
  co_return Bytes();
}

}  // namespace

Task<HttpAnswer> list_collections(RoutedCall& call) {
  const std::uint32_t limit = call.query.page_size();
  call.keyspace = item_keyspace_of(call.keyspace);
  Bytes last = after_in(call.query);
  ScanQuestion question{.bucket = call.keyspace,
                        .from = from_opaque_text(call.query.bytes("cursor"), "cursor"),
                        .count_max = kInnerPageSize};
  if (last.size() > kPartitionKeyBytesMax || question.from.size() > kPlaceBytesMax) {
    refuse("after or cursor is longer than any partition key");
  }
  const auto skip_last = [&] {
    if (last.empty()) return;
    question.from = std::max(question.from, place_behind_collection(call.keyspace, last));
  };
  skip_last();
  Json listed = Json::array();
  bool is_cut = false;
  for (int requests = 0; requests < kRequestsPerPageMax && !is_cut; ++requests) {
    KeyPage page = co_await call.caller.list(question, call.query.options("r"));
    for (const Bytes& key : page.keys) {
      const BytesView name = split_item_key(key).partition_key;
      if (name.empty() || name == last) continue;
      if (is_cut) break;
      last = name;
      const bool exists = co_await has_item(call, key);
      if (exists) listed.push_back(bytes_json(name));
      is_cut = listed.size() == limit || is_late(call);
    }
    const bool is_page_done =
        page.keys.empty() || split_item_key(page.keys.back()).partition_key == last || !is_cut;
    if (is_page_done && page.next.empty()) co_return page_answer(call, std::move(listed), "", {});
    if (is_page_done) question.from = std::move(page.next);
    skip_last();
    is_cut = is_cut || is_late(call);
  }
  // The position behind a collection has 2 KiB, so its name makes a shorter link.
  if (!last.empty() && !is_page_link(last) &&
      question.from == place_behind_collection(call.keyspace, last)) {
    co_return page_answer(call, std::move(listed), "after", last);
  }
  co_return page_answer(call, std::move(listed), "cursor", opaque_text(question.from));
}

Task<HttpAnswer> list_items(RoutedCall& call) {
  const std::uint32_t limit = call.query.page_size();
  RangeOperation read{call.keyspace, call.key, range_in(call.query), call.query.options("r")};
  call.caller.require(Right::read, call.keyspace);
  Json listed = Json::array();
  Bytes next;
  std::size_t bytes = 0;
  WorkShare::Charge charge = call.share.charge_work();
  for (int requests = 0; requests < kRequestsPerPageMax && listed.size() < limit; ++requests) {
    if (bytes > kPageBytesMax) break;
    next.clear();
    if (is_empty(read.range)) break;
    read.range.count_max = limit - static_cast<std::uint32_t>(listed.size());
    Outcome outcome = co_await call.caller.run(read);
    auto& page = reply_or_throw<ItemRangeReply>(outcome);
    for (const EncodedItem& item : page.items) {
      const Object object = value_or_throw(decode_object(item.object));
      Json content = content_json(object, call.caller.wall());
      if (content.empty()) continue;
      content["key"] = bytes_json(item.sort_key);
      content["context"] =
          context_text(object, call.keyspace, call.key + item.sort_key, call.caller.wall());
      listed.push_back(std::move(content));
      bytes += item.object.size();
    }
    charge.set(bytes);
    next = std::move(page.next);
    if (next.empty() || is_late(call)) break;
    read.range.continue_at(next);
  }
  co_await call.share.pace();
  co_return page_answer(call, std::move(listed), "cursor", opaque_text(next));
}

Task<HttpAnswer> delete_items(RoutedCall& call) {
  // In a read they mean "no bound", which a variable that was not set must not mean here.
  for (const char* bound : {"start", "stop", "prefix"}) {
    if (call.query.find(bound) == Bytes()) refuse(std::string(bound) + " is empty; omit it");
  }
  call.caller.require(Right::read, call.keyspace);
  call.caller.require(Right::write, call.keyspace);
  std::size_t deleted = 0;
  Bytes next;
  try {
    next = co_await delete_range(call, deleted);
  } catch (const RequestFailed& failed) {
    if (deleted == 0) throw;
    Error error = failed.error;
    error.message +=
        "; items deleted so far: " + std::to_string(deleted) + "; repeat the request for the rest";
    throw RequestFailed(std::move(error), true);
  }
  co_return json_answer(
      {{"deleted", deleted}, {"next", next_link(call, "cursor", opaque_text(next))}});
}

}  // namespace dynakv::api
