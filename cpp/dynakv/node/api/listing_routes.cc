// Pages of buckets, keys and items. Each has `next`: the path of the following page, or null.
#include <algorithm>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/node/api/documents.h"
#include "dynakv/node/api/routes.h"
#include "dynakv/protocol/messages/item_range_messages.h"
#include "dynakv/protocol/messages/scan_messages.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::api {
namespace {

/// Of one response. Beyond them, a page is returned short, and `next` continues it.
constexpr int kRequestsPerPageMax = 64;
constexpr std::size_t kPageBytesMax = std::size_t{4} << 20;

/// Starting further requests for a page would risk the connection's timeout.
bool is_late(const RoutedCall& call) { return call.time_left() < kServiceTimeout * 3; }

bool is_page_link(BytesView text) {
  const std::size_t mark = text.find('?', text.find("/v1/buckets"));
  return mark != BytesView::npos && (text.find("cursor=", mark) != BytesView::npos ||
                                     text.find("after=", mark) != BytesView::npos);
}

/// Any name is a valid position, so a link in its place would silently select a wrong page.
Bytes after_in(const Query& query) {
  Bytes after = query.bytes("after");
  if (is_page_link(after)) {
    refuse("after takes a name, not a page's next; next is the path of the following request");
  }
  return after;
}

/// The page is named after the last segment of the path.
HttpAnswer page_answer(const RoutedCall& call, Json entries, const char* parameter,
                       BytesView next) {
  Json page = Json::object({{"next", nullptr}});
  page[call.resource] = std::move(entries);
  if (!next.empty()) page["next"] = call.request.path + call.query.with(parameter, next);
  HttpAnswer answer = json_answer(page);
  call.share.spend(answer.text.size());
  return answer;
}

/// A scan also lists keys that only a stale replica has.
Task<> add_existing(const RoutedCall& call, std::span<const Bytes> keys, Json& listed) {
  for (std::size_t first = 0; first < keys.size(); first += kOperationWindow) {
    const auto window = keys.subspan(first, std::min(kOperationWindow, keys.size() - first));
    std::vector<AnyOperation> gets;
    gets.reserve(window.size());
    for (const Bytes& key : window) gets.emplace_back(GetOperation{call.keyspace, key});
    std::vector<Outcome> outcomes = co_await call.caller.service().run(call.caller.proof, gets);
    for (std::size_t i = 0; i < window.size(); ++i) {
      Object object = object_or_throw(outcomes[i]);
      object.expire(call.caller.wall());
      if (object.live_count() > 0) listed.push_back(bytes_json(window[i]));
    }
  }
}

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

}  // namespace

Task<HttpAnswer> list_buckets(RoutedCall& call) {
  const std::uint32_t limit = call.query.page_size();
  const Bytes after =
      std::max(after_in(call.query), from_opaque_text(call.query.bytes("cursor"), "cursor"));
  call.caller.require(Right::read, {});
  std::set<Bytes> names;
  const auto add = [&](BytesView name) {
    if (name > after) names.emplace(name);
    if (names.size() > limit + 1) names.erase(std::prev(names.end()));
  };
  ScanQuestion question{.count_max = kPageSizeMax};
  do {
    if (call.time_left() <= Duration{}) {
      throw RequestFailed(ErrorCode::timeout, "listing the buckets took longer than " +
                                                  std::to_string(kTimeoutSecondsMax) + " s");
    }
    KeyPage page = co_await call.caller.list(question);
    for (const Bytes& keyspace : page.keys) add(bucket_of_keyspace(keyspace));
    question.from = std::move(page.next);
  } while (!question.from.empty());
  for (const auto& bucket : call.caller.service().layout()->buckets) add(bucket.first);
  const bool has_more = names.size() > limit;
  if (has_more) names.erase(std::prev(names.end()));
  Json listed = Json::array();
  for (const Bytes& name : names) listed.push_back(bytes_json(name));
  const BytesView last = has_more ? BytesView(*names.rbegin()) : BytesView();
  if (is_page_link(last)) {
    co_return page_answer(call, std::move(listed), "cursor", opaque_text(last));
  }
  co_return page_answer(call, std::move(listed), "after", last);
}

Task<HttpAnswer> list_keys(RoutedCall& call) {
  const std::uint32_t limit = call.query.page_size();
  const Bytes after = after_in(call.query);
  ScanQuestion question{call.keyspace, call.query.bytes("prefix"),
                        from_opaque_text(call.query.bytes("cursor"), "cursor")};
  if (question.prefix.size() > kKeyBytesMax || after.size() > kKeyBytesMax ||
      question.from.size() > kPlaceBytesMax) {
    refuse("prefix, after or cursor is longer than any key");
  }
  if (question.from.empty() && !after.empty()) question.from = place_behind({call.keyspace, after});
  Json listed = Json::array();
  for (int requests = 0; requests < kRequestsPerPageMax && listed.size() < limit; ++requests) {
    question.count_max = limit - static_cast<std::uint32_t>(listed.size());
    KeyPage page = co_await call.caller.list(question);
    co_await add_existing(call, page.keys, listed);
    question.from = std::move(page.next);
    if (question.from.empty() || is_late(call)) break;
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
    if (!read.range.stop.empty() && read.range.start >= read.range.stop) break;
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

}  // namespace dynakv::api
