// The handlers of the HTTP API's routes. http_api.cc maps paths to them, and openapi.cc describes
// them. A handler returns its response or throws RequestFailed.
#pragma once

#include <string>

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/node/api/presence.h"
#include "dynakv/node/api/query.h"
#include "dynakv/node/api/work_share.h"
#include "dynakv/node/frontend/caller.h"

namespace dynakv::api {

inline constexpr std::size_t kBatchOperationCountMax = 1000;
/// For all operations of one request. It is less than the connection allows for a response.
inline constexpr Duration kRequestTimeMax = seconds(kTimeoutSecondsMax);

struct RoutedCall {
  const Caller& caller;
  HttpRequest& request;
  Query query;
  WorkShare& share;
  Presence& presence;
  Instant deadline;
  /// The bucket, or its item keyspace if the path names a collection.
  Bytes keyspace;
  /// As it is stored. In a collection without a sort key, the prefix of its items.
  Bytes key;
  /// The last fixed segment of the path, such as "counters".
  std::string resource;

  Duration time_left() const { return deadline - caller.service().now().steady; }
  /// It must write nothing more, because that could replace what its client has written since.
  bool is_abandoned() const {
    return !request.is_read() &&
           presence.may_have_given_up(caller.service().now().steady,
                                      query.timeout().value_or(kServiceTimeout));
  }
  bool is_in_strong_bucket() const {
    const auto layout = caller.service().layout();
    return !keyspace.empty() && layout && layout->properties_of(keyspace).is_strong();
  }
};

// key_routes.cc
Task<HttpAnswer> get_key(RoutedCall& call);
Task<HttpAnswer> write_key(RoutedCall& call);
Task<HttpAnswer> run_batch(RoutedCall& call);

// listing_routes.cc
Task<HttpAnswer> list_buckets(RoutedCall& call);
Task<HttpAnswer> list_keys(RoutedCall& call);

// collection_routes.cc
Task<HttpAnswer> list_collections(RoutedCall& call);
Task<HttpAnswer> list_items(RoutedCall& call);
Task<HttpAnswer> delete_items(RoutedCall& call);

// feed_routes.cc
Task<HttpAnswer> list_changes(RoutedCall& call);

// index_routes.cc
Task<HttpAnswer> list_matches(RoutedCall& call);

// typed_routes.cc
Task<HttpAnswer> get_typed(RoutedCall& call);
Task<HttpAnswer> operate(RoutedCall& call);

// strong_routes.cc
Task<HttpAnswer> run_transaction(RoutedCall& call);
Task<HttpAnswer> use_lock(RoutedCall& call);

// openapi.cc
Task<HttpAnswer> describe_api(RoutedCall& call);

}  // namespace dynakv::api
