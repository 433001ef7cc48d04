// Checks each request's Host header and credentials, and routes it to a page (http_pages.h,
// versions_page.h) or to the data API (node/api/http_api.h). It has no socket.
//
// Threads: the node's.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/node/api/http_api.h"
#include "dynakv/node/frontend/frontend.h"
#include "dynakv/node/http/http_door.h"
#include "dynakv/node/http/http_hosts.h"

namespace dynakv {

/// Before the response to a wrong password.
inline constexpr Duration kHttpLoginDelay = milliseconds(250);

class HttpRouter {
 public:
  /// The referents outlive the router.
  struct Dependencies {
    const NodeOptions& options;
    FrontendHost& host;
    const RequestMeter& meter;
    DataService* service = nullptr;
    /// The bytes that the port's connections hold.
    std::function<std::size_t()> connection_bytes;
    /// Told of each wrong user or password.
    std::function<void(ConnectionId)> note_failed_login;
  };

  explicit HttpRouter(Dependencies dependencies);

  /// Serves only these hosts from now on. For a port without TLS.
  void restrict_hosts(HttpHosts hosts) { hosts_.emplace(std::move(hosts)); }

  /// Refuses a caller that has not authenticated, before its request's body is read.
  std::optional<HttpAnswer> screen(const HttpCall& call) const;
  /// The response; nothing if next_response() will return it.
  std::optional<HttpAnswer> route(HttpCall call);
  /// See HttpApi::next_response().
  std::optional<HttpApi::Response> next_response();

  /// See HttpDoor::Departures.
  void note_departure(ConnectionId connection, bool is_closed);
  /// The connections whose last request had a user or password that has since been removed.
  std::vector<ConnectionId> take_revoked();

  /// next_response() has something to do without further input.
  bool has_work() const { return !queued_reads_.empty() || (api_ && api_->has_work()); }

  /// Null without `http_api`.
  HttpApi* api() { return api_ ? &*api_ : nullptr; }
  const HttpApi* api() const { return api_ ? &*api_ : nullptr; }

 private:
  /// A page that needs other nodes. A connection has at most one.
  struct PageRead {
    HttpRequest request;
    HttpApi::Response response;
    Task<> task;
    ClientProof proof;
  };
  using PageReads = std::list<PageRead>;

  Task<> read_page(PageReads::iterator read);
  /// Why a request to the data API is not served; nothing if it is.
  std::optional<HttpAnswer> api_refusal(const HttpCall& call) const;
  std::optional<HttpAnswer> page(const HttpCall& call);
  Status authenticate(const HttpCall& call) const;

  const Dependencies with_;
  std::optional<HttpHosts> hosts_;
  std::optional<HttpApi> api_;
  /// Of the last request of each connection behind TLS.
  std::map<ConnectionId, ClientProof> proofs_;
  LoginChanges logins_;
  PageReads queued_reads_;
  PageReads running_reads_;
  PageReads finished_reads_;
};

}  // namespace dynakv
