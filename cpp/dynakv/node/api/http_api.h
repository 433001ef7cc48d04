// The data API under /v1: routes each request to its handler (routes.h) and collects the responses.
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <string>

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/node/api/problem.h"
#include "dynakv/node/frontend/caller.h"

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

  explicit HttpApi(DataService& service) : service_(service) {}

  /// Queues a request of an authenticated caller.
  void add(ConnectionId connection, HttpRequest request, ClientProof proof);
  /// Queues the response to one that is not served.
  void add_refused(ConnectionId connection, HttpAnswer answer);
  /// Starts the queued requests, and returns a response if any is ready. See Frontend::serve().
  std::optional<Response> next_response();

  /// The bodies of the requests in flight, or what was made of them.
  std::size_t held_bytes() const { return held_bytes_; }
  std::uint64_t request_count() const { return request_count_; }
  /// Responses with a 5xx status.
  std::uint64_t error_count() const { return error_count_; }

 private:
  struct Exchange {
    Response response;
    HttpRequest request;
    Caller caller;
    std::size_t bytes = 0;
    Task<> task;
  };
  using Exchanges = std::list<Exchange>;

  Task<> run(Exchanges::iterator exchange);

  DataService& service_;
  Exchanges exchanges_;
  std::deque<Exchanges::iterator> queued_;
  std::deque<Exchanges::iterator> finished_;
  std::size_t held_bytes_ = 0;
  std::uint64_t request_count_ = 0;
  std::uint64_t error_count_ = 0;
};

}  // namespace dynakv
