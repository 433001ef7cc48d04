// The changes of a bucket. Each request drives a reader of its own, so the node keeps no state.
#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/node/api/paging.h"
#include "dynakv/protocol/client/feed/feed_reader.h"

namespace dynakv::api {
namespace {

constexpr Duration kFeedPollInterval = milliseconds(100);
/// A response that has made progress is sent after this time, although it is not full.
constexpr Duration kFeedGatherTime = milliseconds(500);
constexpr std::size_t kFeedResponseBytes = std::size_t{4} << 20U;

Duration feed_wait_in(const Query& query) {
  const double wait = query.number("wait").value_or(0);
  if (!(wait >= 0 && wait <= kTimeoutSecondsMax)) {
    refuse("wait must be from 0 to " + std::to_string(kTimeoutSecondsMax) + " seconds");
  }
  return microseconds(static_cast<std::int64_t>(wait * 1e6));
}

FeedReader open_feed(const RoutedCall& call) {
  const std::uint32_t limit = call.query.page_size();
  std::optional<FeedCursor> cursor;
  if (const auto text = call.query.find("cursor")) {
    cursor = value_or_throw(decode_cursor(from_opaque_text(*text, "cursor"), call.keyspace));
  }
  return {{.bucket = call.keyspace,
           .existing = !call.query.find("existing") || call.query.flag("existing"),
           .limit = limit,
           .round_keys = limit,
           .remembered_keys = std::size_t{4} * limit,
           .window = kOperationWindow},
          std::move(cursor)};
}

/// Returns the size of the objects that were read.
Task<std::size_t> run_feed_requests(const RoutedCall& call, FeedReader& reader,
                                    std::vector<AnyOperation> requests) {
  DataService& service = call.caller.service();
  std::vector<Outcome> outcomes;
  if (std::holds_alternative<GetOperation>(requests.front())) {
    outcomes = co_await call.caller.read_some(requests);
  } else {
    outcomes = co_await service.run(call.caller.proof, requests);
  }
  std::vector<Reply> replies;
  replies.reserve(outcomes.size());
  std::size_t bytes = 0;
  for (Outcome& outcome : outcomes) {
    if (const auto* got = get_if<GetReply>(&outcome)) bytes += got->object.size();
    replies.push_back({{}, std::move(outcome)});
  }
  reader.take(service.now().steady, std::move(replies));
  co_return bytes;
}

Json change_json(const RoutedCall& call, const FeedChange& change) {
  const Bytes& encoded = change.reply.object;
  const Object object = encoded.empty() ? Object() : value_or_throw(decode_object(encoded));
  Json entry = content_json(object, call.caller.wall());
  entry["exists"] = Json(!entry.empty());
  const ItemKeyParts name =
      change.is_item ? split_item_key(change.key) : ItemKeyParts{{}, change.key};
  if (change.is_item) entry["collection"] = bytes_json(name.partition_key);
  entry["key"] = bytes_json(name.sort_key);
  const Bytes keyspace = change.is_item ? item_keyspace_of(call.keyspace) : call.keyspace;
  entry["context"] = context_text(object, keyspace, change.key, call.caller.wall());
  return entry;
}

Json member_names(const RoutedCall& call, const std::vector<NodeId>& ids) {
  Json names = Json::array();
  for (const NodeId& id : ids) {
    const Member* member = call.caller.service().layout()->find(id);
    if (member != nullptr) names.push_back(member->name);
  }
  return names;
}

HttpAnswer feed_answer(const RoutedCall& call, const FeedBatch& last, Json changes) {
  const std::string cursor = opaque_text(last.cursor);
  Json page = {{"reset", last.is_reset},
               {"caught_up", last.is_caught_up},
               {"cursor", cursor},
               {"next", next_link(call, "cursor", cursor)}};
  page["missing"] = member_names(call, last.missing);
  page["gaps"] = member_names(call, last.gaps);
  page["changes"] = std::move(changes);
  return json_answer(page);
}

}  // namespace

Task<HttpAnswer> list_changes(RoutedCall& call) {
  DataService& service = call.caller.service();
  const Instant begun = service.now().steady;
  const Instant wait_until = begun + feed_wait_in(call.query);
  call.caller.require(Right::read, call.keyspace);
  FeedReader reader = open_feed(call);
  WorkShare::Charge charge = call.share.charge_work();
  std::optional<FeedBatch> last;
  Json changes = Json::array();
  for (std::size_t bytes = 0;;) {
    const Instant now = service.now().steady;
    FeedStep step = value_or_throw(reader.next(now, *service.layout()));
    const bool is_due =
        !changes.empty() || now >= wait_until || call.presence.state() != ClientState::present;
    if (auto* requests = std::get_if<std::vector<AnyOperation>>(&step)) {
      if (last && is_due && now - begun >= kFeedGatherTime) break;
      const std::size_t received = co_await run_feed_requests(call, reader, std::move(*requests));
      charge.set(bytes += received);
    } else if (auto* batch = std::get_if<FeedBatch>(&step)) {
      for (const FeedChange& change : std::exchange(batch->changes, {})) {
        co_await call.share.pace();
        call.share.spend(change.reply.object.size());
        changes.push_back(change_json(call, change));
      }
      last = std::move(*batch);
      const std::size_t room = call.query.page_size() - changes.size();
      if (last->is_reset || room == 0 || bytes >= kFeedResponseBytes) break;
      reader.set_limit(static_cast<std::uint32_t>(room));
    } else {
      const std::optional<Error>& outage = std::get<FeedPause>(step).outage;
      if (last && is_due && (!outage || !changes.empty())) break;
      if (is_due && now - begun >= kServiceTimeout) {
        throw RequestFailed(outage.value_or(Error{ErrorCode::timeout, "the members are too slow"}));
      }
      co_await service.pause(kFeedPollInterval);
    }
  }
  co_return feed_answer(call, *last, std::move(changes));
}

}  // namespace dynakv::api
