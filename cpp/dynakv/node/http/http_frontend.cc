#include "dynakv/node/http/http_frontend.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/node/http/http_pages.h"
#include "dynakv/node/http/versions_page.h"
#include "dynakv/protocol/core/node_core.h"

namespace dynakv {
namespace {

/// Leaves room for the largest value in Base64.
std::optional<HttpApiLimits> api_limits(const NodeOptions& options) {
  if (!options.http_api) return std::nullopt;
  return HttpApiLimits{std::max(kApiBodyBytesMax, 2 * options.protocol.admission.value_bytes_max),
                       frontend_budget(options), [](const Error& error) { return problem(error); }};
}

/// Browsers name the site whose page makes a request. Such a request would carry the user's
/// credentials, or reach a port that only the user's machine can.
bool has_foreign_origin(const HttpRequest& request, bool is_encrypted) {
  return !request.origin.empty() &&
         request.origin != (is_encrypted ? "https://" : "http://") + request.host;
}

}  // namespace

HttpFrontend::HttpFrontend(const FrontendContext& context)
    : context_(context),
      door_(
          context.reactor, [this](HttpCall call) { return page(std::move(call)); },
          &context.problems, api_limits(context.options)) {
  DYNAKV_CHECK(context.meter != nullptr);
  if (context.options.http_api) api_.emplace(*context.service);
  if (context.tls != nullptr) door_.set_filters(*context.tls);
}

Result<std::string> HttpFrontend::listen(const std::string& address, bool any_interface) {
  auto bound = door_.listen(address, any_interface);
  if (bound) port_ = port_of(*bound);
  if (bound && context_.tls == nullptr) {
    hosts_.emplace(*bound, std::vector{address, context_.options.listen, context_.node_address});
  }
  return bound;
}

void HttpFrontend::serve() {
  if (!api_) return;
  while (auto response = api_->next_response()) {
    door_.finish(response->connection, response->answer);
  }
}

std::size_t HttpFrontend::held_bytes() const {
  return api_ ? door_.held_bytes() + api_->held_bytes() : 0;
}

void HttpFrontend::add_to(std::map<std::string, std::uint64_t>& counters) const {
  if (!api_) return;
  counters["node.http_api_port"] = port_;
  counters["node.http_api_requests"] = api_->request_count();
  counters["node.http_api_errors"] = api_->error_count();
}

std::optional<HttpAnswer> HttpFrontend::api_refusal(const HttpCall& call,
                                                    const ClientProof& proof) const {
  if (auto refusal = hosts_ ? hosts_->refusal(call.request) : std::nullopt) {
    refusal->text.pop_back();  // the newline
    return problem({ErrorCode::auth, refusal->text});
  }
  if (has_foreign_origin(call.request, context_.tls != nullptr)) {
    return problem({ErrorCode::auth, "requests from pages of other origins are not accepted"});
  }
  const Status known = call.peer ? check_proof(context_.host.core().layout(), proof) : Status();
  if (!known) return problem(401, "auth", known.error().message);
  if (call.request.body.empty() || api_->held_bytes() < frontend_budget(context_.options)) {
    return std::nullopt;
  }
  return problem({ErrorCode::overloaded, "too many request bodies are in flight; try again later"});
}

std::optional<HttpAnswer> HttpFrontend::page(HttpCall call) {
  ClientProof proof = call.peer ? proof_in(call.request, *call.peer) : ClientProof();
  const bool is_known = !call.peer || check_proof(context_.host.core().layout(), proof);
  door_.set_authenticated(call.connection, is_known);
  if (!is_known && !proof.user.empty()) context_.problems.handle_login_failed({});
  if (api_ && is_api_path(call.request.path)) {
    if (auto refusal = api_refusal(call, proof)) {
      api_->add_refused(call.connection, std::move(*refusal));
    } else {
      api_->add(call.connection, std::move(call.request), std::move(proof));
    }
    return std::nullopt;
  }
  if (call.request.method != "GET" && call.request.method != "HEAD") {
    return HttpAnswer{405, "only GET and HEAD are supported\n"};
  }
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
