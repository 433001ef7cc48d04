#include "dynakv/node/http/http_frontend.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace dynakv {

HttpFrontend::HttpFrontend(const FrontendContext& context)
    : context_(context),
      router_({.options = context.options,
               .host = context.host,
               .meter = *context.meter,
               .service = context.service,
               .connection_bytes = [this] { return door_.held_bytes(); },
               .note_failed_login = [this](ConnectionId from) { door_.note_failed_login(from); }}),
      door_(
          context.platform, [this](HttpCall call) { return router_.route(std::move(call)); },
          &context.problems, api_limits()) {
  if (context.tls != nullptr) door_.set_filters(*context.tls);
  door_.set_departures(
      [this](ConnectionId from, bool is_closed) { router_.note_departure(from, is_closed); });
}

std::optional<HttpApiLimits> HttpFrontend::api_limits() {
  const NodeOptions& options = context_.options;
  if (!options.http_api) return std::nullopt;
  // Leaves room for the largest value in Base64.
  return HttpApiLimits{
      .body_bytes_max = std::max(kApiBodyBytesMax, 2 * options.protocol.admission.value_bytes_max),
      .held_bytes_max = frontend_budget(options),
      .refusal = problem_with_status,
      .screen = [this](const HttpCall& call) { return router_.screen(call); },
      .lacks_memory =
          [this](std::size_t bytes) { return context_.service->lacks_memory_for(bytes); }};
}

Result<std::string> HttpFrontend::listen(const std::string& address, bool any_interface) {
  auto bound = door_.listen(address, any_interface);
  if (bound) port_ = port_of(*bound);
  if (bound && context_.tls == nullptr) {
    router_.restrict_hosts(
        {*bound, std::vector{address, context_.options.listen, context_.node_address}});
  }
  return bound;
}

void HttpFrontend::serve() {
  if (context_.tls != nullptr) {
    for (const ConnectionId connection : router_.take_revoked()) door_.close(connection);
  }
  while (auto response = router_.next_response()) {
    door_.finish(response->connection, response->answer);
  }
}

void HttpFrontend::run_timers(Instant now) {
  door_.run_timers(now);
  if (HttpApi* api = router_.api()) api->begin_turn();
}

Instant HttpFrontend::next_timer() const {
  if (router_.has_work()) return context_.platform.now().steady;
  const HttpApi* api = router_.api();
  return std::min(door_.next_timer(), api != nullptr ? api->next_timer() : Instant::far_future());
}

void HttpFrontend::note_stall(const Stall& stall) {
  HttpApi* api = router_.api();
  if (api == nullptr) return;
  door_.note_stall(stall);
  api->note_stall(stall);
}

std::size_t HttpFrontend::held_bytes() const {
  const HttpApi* api = router_.api();
  return door_.held_bytes() + (api != nullptr ? api->held_bytes() : 0);
}

void HttpFrontend::add_to(std::map<std::string, std::uint64_t>& counters) const {
  const HttpApi* api = router_.api();
  if (api == nullptr) return;
  counters["node.http_api_port"] = port_;
  counters["node.http_api_requests"] = api->request_count();
  counters["node.http_api_errors"] = api->error_count();
  counters["node.uploads_delayed"] += door_.uploads_delayed();
}

}  // namespace dynakv
