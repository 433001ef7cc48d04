// The HTTP port as a front end: checks each request's Host header and the caller's rights, and
// routes it to a page (http_pages.h, versions_page.h) or to the data API (node/api/http_api.h).
// HttpDoor handles the connections.
//
// Threads: the node's.
#pragma once

#include <optional>
#include <string>

#include "dynakv/node/api/http_api.h"
#include "dynakv/node/frontend/frontend.h"
#include "dynakv/node/http/http_door.h"
#include "dynakv/node/http/http_hosts.h"

namespace dynakv {

class HttpFrontend final : public Frontend {
 public:
  /// REQUIRES: the context has a meter.
  explicit HttpFrontend(const FrontendContext& context);

  Result<std::string> listen(const std::string& address, bool any_interface) override;
  void serve() override;
  void flush() override { door_.flush(); }
  void run_timers(Instant now) override { door_.run_timers(now); }
  Instant next_timer() const override { return door_.next_timer(); }
  std::size_t held_bytes() const override;
  void add_to(std::map<std::string, std::uint64_t>& counters) const override;
  void close() override { door_.close(); }

 private:
  /// nullopt: the answer needs a quorum read, and is sent when that ends.
  std::optional<HttpAnswer> page(HttpCall call);
  /// Why a request to the data API is not served; nothing if it is.
  std::optional<HttpAnswer> api_refusal(const HttpCall& call, const ClientProof& proof) const;

  const FrontendContext context_;
  /// Set only without TLS.
  std::optional<HttpHosts> hosts_;
  /// Set only with `http_api`.
  std::optional<HttpApi> api_;
  std::uint64_t port_ = 0;
  HttpDoor door_;
};

}  // namespace dynakv
