// The HTTP port as a front end: checks each request's Host header and the caller's rights, and
// routes it to a page (http_pages.h, versions_page.h). HttpDoor handles the connections.
//
// Threads: the node's.
#pragma once

#include <optional>
#include <string>

#include "dynakv/node/frontend/frontend.h"
#include "dynakv/node/http/http_door.h"
#include "dynakv/node/http/http_hosts.h"

namespace dynakv {

class HttpFrontend final : public Frontend {
 public:
  /// REQUIRES: the context has a meter.
  explicit HttpFrontend(const FrontendContext& context);

  Result<std::string> listen(const std::string& address, bool any_interface) override;
  void flush() override { door_.flush(); }
  void run_timers(Instant now) override { door_.run_timers(now); }
  Instant next_timer() const override { return door_.next_timer(); }
  void close() override { door_.close(); }

 private:
  /// nullopt: the answer needs a quorum read, and is sent when that ends.
  std::optional<HttpAnswer> page(const HttpCall& call);

  const FrontendContext context_;
  /// Set only without TLS.
  std::optional<HttpHosts> hosts_;
  HttpDoor door_;
};

}  // namespace dynakv
