// The records that an index finds, one page for each request.
#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/domain/index/index_entries.h"
#include "dynakv/domain/index/index_query.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/node/api/paging.h"
#include "dynakv/protocol/messages/client/scan_messages.h"

namespace dynakv::api {
namespace {

constexpr std::size_t kMatchesResponseBytes = std::size_t{4} << 20U;

IndexQuery index_query_in(const Query& query) {
  if (!query.find("index")) refuse("index is required, such as index=customer,placed:time");
  return value_or_throw(
      IndexQuery::make(parse_json, query.bytes("index"),
                       {query.bytes("equal"), query.bytes("start"), query.bytes("stop"),
                        query.bytes("prefix"), query.flag("reverse")}));
}

/// One response in the making.
struct Matches {
  IndexQuery query;
  Json found = Json::array();
  std::size_t bytes = 0;
};

void add_if_match(const RoutedCall& call, BytesView entry, const Object& object, Matches& matches) {
  const WallTime wall = call.caller.wall();
  const Object plain = as_kind(ObjectKind::siblings, object);
  if (!matches.query.admits(entry, visible_values(plain, wall))) return;
  const BytesView key = key_of_entry(entry);
  Json match = content_json(object, wall);
  match["key"] = bytes_json(key);
  match["context"] = context_text(object, call.keyspace, key, wall);
  matches.found.push_back(std::move(match));
}

/// Reads the keys of the first entries, and returns their number.
Task<std::size_t> confirm_some(const RoutedCall& call, std::span<const Bytes> entries,
                               Matches& matches) {
  OperationOptions options = call.query.options("r");
  options.mode = QuorumMode::strict;
  std::vector<AnyOperation> gets;
  gets.reserve(entries.size());
  for (const Bytes& entry : entries) {
    gets.emplace_back(GetOperation{call.keyspace, Bytes(key_of_entry(entry)), options});
  }
  std::vector<Outcome> outcomes = co_await call.caller.read_some(gets);
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    co_await call.share.pace();
    const std::size_t size = reply_or_throw<GetReply>(outcomes[i]).object.size();
    call.share.spend(size);
    matches.bytes += size;
    add_if_match(call, entries[i], object_or_throw(outcomes[i]), matches);
    if (matches.bytes >= kMatchesResponseBytes) co_return i + 1;
  }
  co_return outcomes.size();
}

}  // namespace

Task<HttpAnswer> list_matches(RoutedCall& call) {
  const std::uint32_t limit = call.query.page_size();
  Matches matches{index_query_in(call.query)};
  ScanQuestion question{.bucket = call.keyspace, .entries = matches.query.range()};
  if (const auto cursor = call.query.find("cursor")) {
    question.from =
        value_or_throw(matches.query.entry_in(from_opaque_text(*cursor, "cursor"), kEntryBytesMax));
  }
  WorkShare::Charge charge = call.share.charge_work();
  const auto is_due = [&] { return matches.bytes >= kMatchesResponseBytes || is_late(call); };
  for (int requests = 0; requests < kRequestsPerPageMax; ++requests) {
    question.count_max = limit - static_cast<std::uint32_t>(matches.found.size());
    KeyPage page = co_await call.caller.list(question, call.query.options("r"));
    std::span<const Bytes> rest = page.keys;
    for (std::size_t count = kOperationWindow; !rest.empty();) {
      const std::size_t read =
          co_await confirm_some(call, rest.first(std::min(count, rest.size())), matches);
      charge.set(matches.bytes);
      count = next_read_window(read);
      question.from = rest[read - 1];
      rest = rest.subspan(read);
      if (is_due()) break;
    }
    if (rest.empty()) question.from = std::move(page.next);
    if (question.from.empty() || matches.found.size() == limit || is_due()) break;
  }
  const Bytes next = question.from.empty() ? Bytes() : matches.query.cursor_of(question.from);
  co_return page_answer(call, std::move(matches.found), "cursor", opaque_text(next));
}

}  // namespace dynakv::api
