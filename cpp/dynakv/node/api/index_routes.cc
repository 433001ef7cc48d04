// The records that an index finds, one page for each request.
#include <algorithm>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/domain/index/index_entries.h"
#include "dynakv/domain/index/index_query.h"
#include "dynakv/domain/object/object_format.h"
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
class MatchPage {
 public:
  explicit MatchPage(const RoutedCall& call)
      : call_(call), limit_(call.query.page_size()), query_(index_query_in(call.query)) {
    if (const auto cursor = call.query.find("cursor")) {
      place_ = value_or_throw(query_.entry_in(from_opaque_text(*cursor, "cursor"), kEntryBytesMax));
    }
  }

  /// Lists one page of entries and confirms them. Returns whether the response wants another.
  Task<bool> advance() {
    // Entries that were no results let the pages grow.
    const auto count = static_cast<std::uint32_t>(limit_ - found_.size() + rejected_count_);
    const ScanQuestion question{
        .bucket = call_.keyspace, .from = place_, .count_max = count, .entries = query_.range()};
    KeyPage page = co_await call_.caller.list(question, call_.query.options("r"));
    for (std::span<const Bytes> rest = page.keys; !rest.empty(); rest = rest.subspan(1)) {
      if (is_full() && rest.size() < page.keys.size()) co_return false;
      if (!objects_.contains(key_of_entry(rest.front()))) co_await read_ahead(rest);
      co_await call_.share.pace();
      confirm(place_ = rest.front());
    }
    place_ = std::move(page.next);
    co_return !place_.empty() && !is_full();
  }

  HttpAnswer answer() {
    const Bytes next = place_.empty() ? Bytes() : query_.cursor_of(place_);
    return page_answer(call_, std::move(found_), "cursor", opaque_text(next));
  }

 private:
  struct Read {
    Bytes encoded;
    bool is_counted = false;
  };

  bool is_full() const {
    return found_.size() == limit_ || used_bytes_ >= kMatchesResponseBytes || is_late(call_);
  }

  /// Gets the keys of the first entries.
  Task<> read_ahead(std::span<const Bytes> entries) {
    OperationOptions options = call_.query.options("r");
    options.mode = QuorumMode::strict;
    std::vector<BytesView> keys;
    std::vector<AnyOperation> gets;
    for (const Bytes& entry : entries.first(std::min(entries.size(), window_))) {
      const BytesView key = key_of_entry(entry);
      if (objects_.contains(key) || std::ranges::count(keys, key) > 0) continue;
      keys.push_back(key);
      gets.emplace_back(GetOperation{call_.keyspace, Bytes(key), options});
    }
    std::vector<Outcome> outcomes = co_await call_.caller.read_some(gets);
    if (outcomes.size() < keys.size()) window_ = next_read_window(outcomes.size());
    for (std::size_t i = 0; i < outcomes.size(); ++i) {
      Bytes& encoded = reply_or_throw<GetReply>(outcomes[i]).object;
      charge_.set(held_bytes_ += encoded.size());
      objects_.emplace(keys[i], Read{std::move(encoded)});
    }
  }

  void confirm(BytesView entry) {
    const BytesView key = key_of_entry(entry);
    Read& read = objects_.find(key)->second;
    call_.share.spend(read.encoded.size());
    if (!std::exchange(read.is_counted, true)) used_bytes_ += read.encoded.size();
    const Object object =
        read.encoded.empty() ? Object() : value_or_throw(decode_object(read.encoded));
    const WallTime wall = call_.caller.wall();
    const Object plain = as_kind(ObjectKind::siblings, object);
    if (!query_.admits(entry, visible_values(plain, wall))) {
      ++rejected_count_;
      return;
    }
    Json match = content_json(object, wall);
    match["key"] = bytes_json(key);
    match["context"] = context_text(object, call_.keyspace, key, wall);
    found_.push_back(std::move(match));
  }

  const RoutedCall& call_;
  std::size_t limit_;
  IndexQuery query_;
  /// The last entry that was dealt with. Empty at the beginning, and again at the end.
  Bytes place_;
  Json found_ = Json::array();
  std::size_t rejected_count_ = 0;
  /// A key can have many entries, and is read once.
  std::map<Bytes, Read, std::less<>> objects_;
  std::size_t window_ = kOperationWindow;
  /// Of those objects, and of the ones that an entry has led to.
  std::size_t held_bytes_ = 0;
  std::size_t used_bytes_ = 0;
  WorkShare::Charge charge_ = call_.share.charge_work();
};

}  // namespace

Task<HttpAnswer> list_matches(RoutedCall& call) {
  MatchPage page(call);
  for (int requests = 0; requests < kRequestsPerPageMax; ++requests) {
    const bool wants_more = co_await page.advance();
    if (!wants_more) break;
  }
  co_return page.answer();
}

}  // namespace dynakv::api
