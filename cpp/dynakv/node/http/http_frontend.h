// The HTTP port as a front end: joins its sockets (HttpDoor) to its routes (HttpRouter).
//
// Threads: the node's.
#pragma once

#include <string>

#include "dynakv/node/frontend/frontend.h"
#include "dynakv/node/http/http_door.h"
#include "dynakv/node/http/http_router.h"

namespace dynakv {

class HttpFrontend final : public Frontend {
 public:
  /// REQUIRES: the context has a meter.
  explicit HttpFrontend(const FrontendContext& context);

  Result<std::string> listen(const std::string& address, bool any_interface) override;
  void serve() override;
  void flush() override { door_.flush(); }
  void run_timers(Instant now) override;
  Instant next_timer() const override;
  void note_stall(const Stall& stall) override;
  void note_spare_time(Duration time) override { door_.note_spare_time(time); }
  std::size_t held_bytes() const override;
  void add_to(std::map<std::string, std::uint64_t>& counters) const override;
  void close() override { door_.close(); }

 private:
  std::optional<HttpApiLimits> api_limits();

  const FrontendContext context_;
  std::uint64_t port_ = 0;
  HttpRouter router_;
  HttpDoor door_;
};

}  // namespace dynakv
