// Pages of buckets and keys.
#include <algorithm>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/node/api/documents.h"
#include "dynakv/node/api/paging.h"
#include "dynakv/node/api/routes.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::api {
namespace {

/// A scan also lists keys that only a stale replica has.
Task<> add_existing(const RoutedCall& call, std::span<const Bytes> keys, Json& listed) {
  for (std::size_t count = kOperationWindow; !keys.empty();) {
    const auto window = keys.first(std::min(count, keys.size()));
    std::vector<AnyOperation> gets;
    gets.reserve(window.size());
    for (const Bytes& key : window) {
      gets.emplace_back(GetOperation{call.keyspace, key, call.query.options("r")});
    }
    std::vector<Outcome> outcomes = co_await call.caller.read_some(gets);
    keys = keys.subspan(outcomes.size());
    count = next_read_window(outcomes.size());
    for (std::size_t i = 0; i < outcomes.size(); ++i) {
      Object object = object_or_throw(outcomes[i]);
      object.expire(call.caller.wall());
      if (object.live_count() > 0) listed.push_back(bytes_json(window[i]));
    }
  }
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
    KeyPage page = co_await call.caller.list(question, call.query.options("r"));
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
    KeyPage page = co_await call.caller.list(question, call.query.options("r"));
    co_await add_existing(call, page.keys, listed);
    question.from = std::move(page.next);
    if (question.from.empty() || is_late(call)) break;
  }
  co_return page_answer(call, std::move(listed), "cursor", opaque_text(question.from));
}

}  // namespace dynakv::api
