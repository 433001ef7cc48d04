// The data API under /v1: routes each request to its handler (routes.h) and collects the responses.
//
// A batch omits the results of reads that do not fit into the budget, never those of writes.
// Connections with unsent results of writes are evicted last.
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/adapters/transport.h"
#include "dynakv/node/api/presence.h"
#include "dynakv/node/api/problem.h"
#include "dynakv/node/api/work_share.h"
#include "dynakv/node/frontend/caller.h"
#include "dynakv/node/frontend/stall_watch.h"

namespace dynakv {

/// The limit on a request's body, unless `value_bytes_max` needs more.
inline constexpr std::size_t kApiBodyBytesMax = std::size_t{4} << 20;

inline bool is_api_path(const std::string& path) { return path.starts_with("/v1/"); }

class HttpApi {
 public:
  struct Response {
    ConnectionId connection{};
    HttpAnswer answer;
  };

  /// `connection_bytes` returns what the port's connections hold of the budget.
  HttpApi(DataService& service, std::size_t budget, std::function<std::size_t()> connection_bytes)
      : service_(service), share_(budget, std::move(connection_bytes)) {}

  /// Requests without a body are refused last.
  bool has_capacity_for(const HttpRequest& request) const {
    return held_bytes() < share_.budget() * (request.body.empty() ? 2 : 1);
  }
  /// Queues a request of an authenticated caller. `stalled_since`: see Presence::note_stall().
  void add(ConnectionId connection, HttpRequest request, ClientProof proof,
           std::optional<Instant> stalled_since = std::nullopt);
  /// Queues the response to one that is not served.
  void add_refused(ConnectionId connection, HttpAnswer answer);
  /// Tells the connection's request in flight, if it has one.
  void note_left(ConnectionId connection, api::ClientState state);
  /// See Frontend::note_stall().
  void note_stall(const Stall& stall);
  /// Starts the queued requests, and returns a response if any is ready. See Frontend::serve().
  std::optional<Response> next_response();

  /// Renews the work that next_response() may do.
  void begin_turn() { share_.begin_turn(); }
  /// next_response() has something to do without further input.
  bool has_work() const {
    return can_start() || !finished_.empty() || !departures_.empty() || share_.has_paused();
  }
  Instant next_timer() const { return queued_.empty() ? Instant::far_future() : held_until_; }

  /// The requests in flight, and what was read or built for them.
  std::size_t held_bytes() const { return held_bytes_ + share_.held_bytes(); }
  std::uint64_t request_count() const { return request_count_; }
  /// Responses with a 5xx status.
  std::uint64_t error_count() const { return error_count_; }

 private:
  struct Exchange {
    Response response;
    HttpRequest request;
    Caller caller;
    std::size_t bytes = 0;
    api::Presence presence;
    Task<> task;
  };
  using Exchanges = std::list<Exchange>;

  bool can_start() const { return !queued_.empty() && service_.now().steady >= held_until_; }
  Task<> run(Exchanges::iterator exchange);

  DataService& service_;
  api::WorkShare share_;
  Exchanges exchanges_;
  std::deque<Exchanges::iterator> queued_;
  std::deque<Exchanges::iterator> finished_;
  /// The last request of each connection, until its response.
  std::map<ConnectionId, Exchanges::iterator> by_connection_;
  std::vector<std::pair<ConnectionId, api::ClientState>> departures_;
  /// No request starts before this time.
  Instant held_until_;
  std::size_t held_bytes_ = 0;
  std::uint64_t request_count_ = 0;
  std::uint64_t error_count_ = 0;
};

}  // namespace dynakv
