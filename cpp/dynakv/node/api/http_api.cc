#include "dynakv/node/api/http_api.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "dynakv/domain/object/item_key.h"
#include "dynakv/node/api/preconditions.h"
#include "dynakv/node/api/routes.h"
#include "dynakv/node/support/percent_encoding.h"

namespace dynakv {
namespace {

struct ApiRoute {
  std::string_view method;
  /// Below /v1. B is a bucket, P a partition key, and K a key or sort key.
  std::string_view path;
  Task<HttpAnswer> (*handler)(api::RoutedCall& call);
  std::string_view parameters;
};

/// What the budget counts for a request beside its bytes; see kItemOverhead.
constexpr std::size_t kExchangeOverhead = 8 * kItemOverhead;

constexpr std::string_view kReadTerms = " r sloppy timeout ";
constexpr std::string_view kWriteTerms = " r w sloppy timeout ";
constexpr std::string_view kPutTerms = " r w ttl overwrite if_unchanged sloppy timeout ";
constexpr std::string_view kDeleteTerms = " r w overwrite if_unchanged sloppy timeout ";

// T stands for counters, sets and maps.
// clang-format off
constexpr ApiRoute kApiRoutes[] = {
    {"GET", "buckets/B/keys/K", api::get_key, kReadTerms},
    {"PUT", "buckets/B/keys/K", api::write_key, kPutTerms},
    {"DELETE", "buckets/B/keys/K", api::write_key, kDeleteTerms},
    {"GET", "buckets/B/collections/P/items/K", api::get_key, kReadTerms},
    {"PUT", "buckets/B/collections/P/items/K", api::write_key, kPutTerms},
    {"DELETE", "buckets/B/collections/P/items/K", api::write_key, kDeleteTerms},
    {"GET", "buckets/B/T/K", api::get_typed, kReadTerms},
    {"POST", "buckets/B/T/K", api::operate, kWriteTerms},
    {"DELETE", "buckets/B/T/K", api::write_key, kWriteTerms},
    {"GET", "buckets/B/collections/P/T/K", api::get_typed, kReadTerms},
    {"POST", "buckets/B/collections/P/T/K", api::operate, kWriteTerms},
    {"DELETE", "buckets/B/collections/P/T/K", api::write_key, kWriteTerms},
    {"GET", "buckets/B/lists/K", api::get_typed, kReadTerms},
    {"GET", "buckets/B/sorted-sets/K", api::get_typed, kReadTerms},
    {"GET", "buckets/B/streams/K", api::get_typed, kReadTerms},
    {"POST", "buckets/B/transaction", api::run_transaction, " timeout "},
    {"POST", "buckets/B/collections/P/transaction", api::run_transaction, " timeout "},
    {"GET", "buckets/B/locks/K", api::use_lock, " timeout "},
    {"POST", "buckets/B/locks/K", api::use_lock, " ttl wait timeout "},
    {"PUT", "buckets/B/locks/K", api::use_lock, " token ttl timeout "},
    {"DELETE", "buckets/B/locks/K", api::use_lock, " token timeout "},
    {"GET", "buckets", api::list_buckets, " limit after cursor r "},
    {"GET", "buckets/B/keys", api::list_keys, " prefix limit after cursor r "},
    {"GET", "buckets/B/collections/P/items", api::list_items,
     " start stop prefix reverse limit after cursor r timeout "},
    {"DELETE", "buckets/B/collections/P/items", api::delete_items,
     " start stop prefix limit cursor r w sloppy timeout "},
    {"GET", "buckets/B/collections", api::list_collections, " limit after cursor r "},
    {"GET", "buckets/B/changes", api::list_changes, " cursor existing limit wait "},
    {"GET", "buckets/B/matches", api::list_matches,
     " index equal start stop prefix reverse limit cursor r timeout "},
    {"POST", "batch", api::run_batch, " r w sloppy timeout "},
    {"GET", "openapi.json", api::describe_api, " "},
};
// clang-format on

/// The variable segments of a path, still encoded.
struct PathNames {
  std::optional<BytesView> bucket;
  std::optional<BytesView> partition;
  BytesView key;
  BytesView resource;
};

std::optional<PathNames> match_path(std::string_view pattern, BytesView path) {
  if (std::ranges::count(pattern, '/') != std::ranges::count(path, '/')) return std::nullopt;
  const auto take_segment = [](std::string_view& rest) {
    const std::string_view segment = rest.substr(0, rest.find('/'));
    rest.remove_prefix(std::min(segment.size() + 1, rest.size()));
    return segment;
  };
  PathNames names;
  while (!pattern.empty()) {
    const std::string_view wanted = take_segment(pattern);
    const BytesView given = take_segment(path);
    if (wanted == "B") {
      names.bucket = given;
    } else if (wanted == "P") {
      names.partition = given;
    } else if (wanted == "K") {
      names.key = given;
    } else if (wanted == "T" ? given == "counters" || given == "sets" || given == "maps"
                             : given == wanted) {
      names.resource = given;
    } else {
      return std::nullopt;
    }
  }
  return names;
}

Bytes decoded_segment(BytesView segment) {
  auto bytes = without_percents(segment);
  if (bytes) return std::move(*bytes);
  throw RequestFailed(ErrorCode::invalid_argument,
                      "the path has a malformed escape; write a percent sign as %25");
}

void set_names(api::RoutedCall& call, const PathNames& names) {
  call.resource = names.resource;
  if (!names.bucket) return;
  call.keyspace = decoded_segment(*names.bucket);
  value_or_throw(validate_bucket_name(call.keyspace));
  call.key = decoded_segment(names.key);
  if (!names.partition) return;
  // The limit on a request's header keeps its length within 16 bits.
  call.key = item_key(decoded_segment(*names.partition), call.key);
  call.keyspace = item_keyspace_of(call.keyspace);
}

HttpAnswer problem_of_field(const FieldRefusal& refused) {
  const ErrorCode code =
      refused.status == 412 ? ErrorCode::condition_failed : ErrorCode::invalid_argument;
  HttpAnswer answer = problem_with_status(refused.status, {code, refused.detail}, false);
  if (refused.status == 415) answer.fields.emplace_back("Accept-Encoding", "identity");
  return answer;
}

Task<HttpAnswer> run_route(const ApiRoute& route, api::RoutedCall& call) {
  const HttpRequest& request = call.request;
  std::optional<FieldRefusal> refused;
  if (!request.is_read()) {
    const WriteConditionSupport support =
        route.handler != api::write_key ? WriteConditionSupport::none
        : call.is_in_strong_bucket()    ? WriteConditionSupport::entity_tags
                                        : WriteConditionSupport::contexts;
    refused = check_write_fields(request, support);
  }
  if (refused) co_return problem_of_field(*refused);
  if (call.is_abandoned()) {
    throw RequestFailed(ErrorCode::timeout,
                        "the request has waited while the node was stalled; nothing was written");
  }
  HttpAnswer answer = co_await route.handler(call);
  if (request.is_read()) refused = evaluate_read_conditions(request, answer);
  if (refused) co_return problem_of_field(*refused);
  co_return answer;
}

Task<HttpAnswer> route_request(const Caller& caller, HttpRequest& request, api::WorkShare& share,
                               api::Presence& presence) {
  const BytesView path = BytesView(request.path).substr(BytesView("/v1/").size());
  const BytesView method = request.method == "HEAD" ? BytesView("GET") : request.method;
  std::string allowed;
  for (const ApiRoute& route : kApiRoutes) {
    const std::optional<PathNames> names = match_path(route.path, path);
    if (!names) continue;
    if (route.method != method) {
      allowed.append(allowed.empty() ? "" : ", ").append(route.method);
      continue;
    }
    api::RoutedCall call{caller, request,  api::Query(request.query, route.parameters),
                         share,  presence, caller.service().now().steady + api::kRequestTimeMax};
    set_names(call, *names);
    co_return co_await run_route(route, call);
  }
  if (allowed.empty()) {
    co_return problem(404, "no_route",
                      "no such route; see /v1/openapi.json, and write a slash in a name as %2F");
  }
  if (allowed.starts_with("GET")) allowed += ", HEAD";
  HttpAnswer answer = problem(405, "method_not_allowed", "this route takes " + allowed);
  answer.fields.emplace_back("Allow", allowed);
  co_return answer;
}

}  // namespace

void HttpApi::add(ConnectionId connection, HttpRequest request, ClientProof proof,
                  std::optional<Instant> stalled_since) {
  const std::size_t bytes = kExchangeOverhead + request.bytes();
  held_bytes_ += bytes;
  exchanges_.push_back(
      {{connection}, std::move(request), Caller(service_, std::move(proof)), bytes});
  queued_.push_back(std::prev(exchanges_.end()));
  by_connection_[connection] = queued_.back();
  if (stalled_since) queued_.back()->presence.note_stall(*stalled_since);
}

void HttpApi::note_stall(const Stall& stall) {
  for (Exchange& exchange : exchanges_) exchange.presence.note_stall(stall.began);
  held_until_ = stall.held_until;
}

void HttpApi::note_left(ConnectionId connection, api::ClientState state) {
  if (by_connection_.contains(connection)) departures_.emplace_back(connection, state);
}

void HttpApi::add_refused(ConnectionId connection, HttpAnswer answer) {
  exchanges_.push_back({{connection, std::move(answer)}, {}, Caller(service_)});
  finished_.push_back(std::prev(exchanges_.end()));
}

Task<> HttpApi::run(Exchanges::iterator exchange) {
  HttpAnswer& answer = exchange->response.answer;
  try {
    answer =
        co_await route_request(exchange->caller, exchange->request, share_, exchange->presence);
  } catch (const RequestFailed& failed) {
    answer = problem(failed.error, failed.in_doubt);
  } catch (const std::exception& error) {
    answer = problem({ErrorCode::internal, "the request failed: " + printable(error.what(), 200)},
                     !exchange->request.is_read());
    answer.closes = true;
  }
  finished_.push_back(exchange);
}

std::optional<HttpApi::Response> HttpApi::next_response() {
  for (const auto& [connection, state] : std::exchange(departures_, {})) {
    const auto exchange = by_connection_.find(connection);
    if (exchange != by_connection_.end()) exchange->second->presence.leave(service_, state);
  }
  share_.resume_paused();
  for (; can_start() && share_.has_time(); queued_.pop_front()) {
    share_.spend(queued_.front()->bytes);
    queued_.front()->task = run(queued_.front());
    queued_.front()->task.start();
  }
  if (finished_.empty()) return std::nullopt;
  Response response = std::move(finished_.front()->response);
  held_bytes_ -= finished_.front()->bytes;
  const auto last = by_connection_.find(response.connection);
  if (last != by_connection_.end() && last->second == finished_.front()) by_connection_.erase(last);
  exchanges_.erase(finished_.front());
  finished_.pop_front();
  ++request_count_;
  if (response.answer.status >= 500) ++error_count_;
  // A stored value must never run as a page of this node.
  response.answer.fields.emplace_back("Content-Security-Policy", "sandbox; default-src 'none'");
  return response;
}

}  // namespace dynakv
