#include "dynakv/node/http/http_router.h"

#include <utility>

#include "dynakv/node/api/preconditions.h"
#include "dynakv/node/http/databases_page.h"
#include "dynakv/node/http/http_pages.h"
#include "dynakv/node/http/versions_page.h"
#include "dynakv/protocol/core/node_core.h"

namespace dynakv {
namespace {

constexpr char kMisdirected[] = "the request target has the scheme https, but the port has no TLS";

/// Browsers name the site whose page makes a request. Such a request would carry the user's
/// credentials, or reach a port that only the user's machine can.
bool has_foreign_origin(const HttpCall& call) {
  const std::string origin = in_lower_case(call.request.field("origin").value_or(""));
  return !origin.empty() &&
         origin != (call.peer ? "https://" : "http://") + in_lower_case(call.request.host);
}

bool is_misdirected(const HttpCall& call) { return call.request.scheme == "https" && !call.peer; }

/// Applies the request's conditions to a page.
HttpAnswer conditional_page(const HttpRequest& request, HttpAnswer page) {
  if (const auto refused = evaluate_read_conditions(request, page)) {
    return {refused->status, refused->detail + "\n"};
  }
  return page;
}

}  // namespace

HttpRouter::HttpRouter(Dependencies dependencies) : with_(std::move(dependencies)) {
  if (!with_.options.http_api) return;
  api_.emplace(*with_.service, frontend_budget(with_.options), with_.connection_bytes);
}

Status HttpRouter::authenticate(const HttpCall& call) const {
  if (!call.peer) return {};
  const ClientProof proof = proof_in(call.request, *call.peer);
  if (proof.user.empty() && !call.request.field("authorization").value_or("").empty()) {
    return fail(ErrorCode::auth, "Authorization must be Basic, with USER:PASSWORD in Base64");
  }
  return check_proof(with_.host.core().layout(), proof);
}

std::optional<HttpAnswer> HttpRouter::screen(const HttpCall& call) const {
  const Status known = authenticate(call);
  if (known) return std::nullopt;
  const std::string& reason = known.error().message;
  HttpAnswer answer = api_ && is_api_path(call.request.path) ? problem(401, "auth", reason)
                                                             : HttpAnswer{401, reason + "\n"};
  answer.closes = true;
  if (call.request.field("authorization")) {
    with_.note_failed_login(call.connection);
    answer.delay = kHttpLoginDelay;
  }
  return answer;
}

std::optional<HttpAnswer> HttpRouter::route(HttpCall call) {
  if (call.request.path.starts_with("/health/")) {
    // Probes need no credentials. Their password is not checked, or `closes` would confirm a guess.
    std::optional<HttpAnswer> answer = page(call);
    if (answer) answer->closes = call.peer && call.peer->names.empty();
    return answer;
  }
  std::optional<HttpAnswer> refusal = screen(call);
  ClientProof proof = call.peer && !refusal ? proof_in(call.request, *call.peer) : ClientProof();
  if (call.peer) proofs_[call.connection] = proof;
  if (!api_ || !is_api_path(call.request.path)) return refusal ? refusal : page(call);
  if (!refusal) refusal = api_refusal(call);
  if (refusal) {
    api_->add_refused(call.connection, std::move(*refusal));
  } else {
    api_->add(call.connection, std::move(call.request), std::move(proof), call.stalled_since);
  }
  return std::nullopt;
}

void HttpRouter::note_departure(ConnectionId connection, bool is_closed) {
  if (is_closed) proofs_.erase(connection);
  if (!api_) return;
  api_->note_left(connection,
                  is_closed ? api::ClientState::gone : api::ClientState::has_ended_input);
}

std::vector<ConnectionId> HttpRouter::take_revoked() {
  std::vector<ConnectionId> revoked;
  if (!logins_.follow(with_.host.core().layout())) return revoked;
  for (const auto& [connection, proof] : proofs_) {
    if (logins_.has_revoked(proof)) revoked.push_back(connection);
  }
  return revoked;
}

std::optional<HttpAnswer> HttpRouter::api_refusal(const HttpCall& call) const {
  if (is_misdirected(call)) return problem(421, "protocol", kMisdirected);
  if (auto refusal = hosts_ ? hosts_->refusal(call.request) : std::nullopt) {
    refusal->text.pop_back();  // the newline
    return problem({ErrorCode::auth, refusal->text});
  }
  if (has_foreign_origin(call)) {
    return problem({ErrorCode::auth, "requests from pages of other origins are not accepted"});
  }
  if (api_->has_capacity_for(call.request)) return std::nullopt;
  return problem({ErrorCode::overloaded, "too many request bodies are in flight; try again later"});
}

std::optional<HttpAnswer> HttpRouter::page(const HttpCall& call) {
  const HttpRequest& request = call.request;
  if (!request.is_read()) return read_only_refusal();
  if (is_misdirected(call)) return HttpAnswer{421, std::string(kMisdirected) + "\n"};
  FrontendHost& host = with_.host;
  if (auto refusal = hosts_ ? hosts_->refusal(request) : std::nullopt) return refusal;
  if (auto refusal = refuse_look(request, call.peer, host.core().layout())) return refusal;
  const std::string& path = request.path;
  if (path.starts_with(kOwnersPath)) {
    return conditional_page(request, owners_page(path, host.core()));
  }
  if (!path.starts_with(kVersionsPath) && path != kDatabasesPath) {
    return conditional_page(request, http_page(request, host.status(), with_.meter, host.core()));
  }
  queued_reads_.push_back({call.request,
                           {call.connection, {}},
                           {},
                           call.peer ? proof_in(request, *call.peer) : ClientProof()});
  return std::nullopt;
}

Task<> HttpRouter::read_page(PageReads::iterator read) {
  Task<HttpAnswer> page =
      read->request.path == kDatabasesPath
          ? databases_page(*with_.service, with_.host.core(), read->proof)
          : versions_page(*with_.service, read->request.path, with_.options.http_api);
  HttpAnswer answer = co_await std::move(page);
  read->response.answer = conditional_page(read->request, std::move(answer));
  finished_reads_.splice(finished_reads_.end(), running_reads_, read);
}

std::optional<HttpApi::Response> HttpRouter::next_response() {
  while (!queued_reads_.empty()) {
    const auto read = queued_reads_.begin();
    running_reads_.splice(running_reads_.end(), queued_reads_, read);
    read->task = read_page(read);
    read->task.start();
  }
  if (finished_reads_.empty()) return api_ ? api_->next_response() : std::nullopt;
  std::optional<HttpApi::Response> response(std::move(finished_reads_.front().response));
  finished_reads_.pop_front();
  return response;
}

}  // namespace dynakv
