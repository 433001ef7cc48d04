#include "dynakv/node/http/http_frontend.h"

#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/node/http/http_pages.h"
#include "dynakv/node/http/versions_page.h"
#include "dynakv/protocol/core/node_core.h"

namespace dynakv {

HttpFrontend::HttpFrontend(const FrontendContext& context)
    : context_(context),
      door_(
          context.reactor, [this](const HttpCall& call) { return page(call); }, &context.problems) {
  DYNAKV_CHECK(context.meter != nullptr);
  if (context.tls != nullptr) door_.set_filters(*context.tls);
}

Result<std::string> HttpFrontend::listen(const std::string& address, bool any_interface) {
  auto bound = door_.listen(address, any_interface);
  if (bound && context_.tls == nullptr) {
    hosts_.emplace(*bound, std::vector{address, context_.options.listen, context_.node_address});
  }
  return bound;
}

std::optional<HttpAnswer> HttpFrontend::page(const HttpCall& call) {
  FrontendHost& host = context_.host;
  if (auto refusal = hosts_ ? hosts_->refusal(call.request) : std::nullopt) return refusal;
  if (auto refusal = refuse_look(call.request, call.peer, host.core().layout())) return refusal;
  const std::string& path = call.request.path;
  if (path.starts_with(kOwnersPath)) return owners_page(path, host.core());
  if (!path.starts_with(kVersionsPath)) return http_page(path, host.status(), *context_.meter);
  auto read = read_for(path);
  if (!read) return HttpAnswer{400, read.error().message + "\n"};
  host.submit(std::move(*read), [this, &host, connection = call.connection](const Body& reply) {
    // Posted, because a refusal arrives before the connection is marked as waiting.
    host.post(
        [this, connection, answer = versions_page(reply, host.core().layout())](bool running) {
          if (running) door_.finish(connection, answer);
        });
  });
  return std::nullopt;
}

}  // namespace dynakv
