// Who comes in at the ports of a node: TLS, users and their rights, and the HTTP port.
#include <utility>

#include "dynakv/adapters/openssl_tls.h"
#include "dynakv/adapters/system_directories.h"
#include "dynakv/node/http_pages.h"
#include "dynakv/node/node_certificate.h"
#include "dynakv/node/node_loop.h"
#include "dynakv/node/versions_page.h"
#include "dynakv/protocol/rights.h"

namespace dynakv {
namespace {

/// The first versions of the protocol whose nodes can read a layout with users, and with passwords.
constexpr std::uint8_t kUsersSince = 3;
constexpr std::uint8_t kPasswordsSince = 4;

}  // namespace

void NodeLoop::protect_data() {
  if (!store_->is_on_disk()) return;
  // The data directory itself and a configured backup directory may be shared with other programs.
  std::vector<std::string> own{store_directory(options_.data_dir)};
  if (options_.backup_dir.empty()) own.push_back(backup_directory(options_));
  for (const std::string& directory : own) {
    if (const Status closed = close_to_others(directory); !closed) {
      log_.write(LogLevel::warning, "other users can read the data: " + closed.error().message);
    }
  }
}

Status NodeLoop::use_tls() {
  if (options_.tls.empty()) return {};
  const auto log_problem = [this](const std::string& problem) {
    log_.write(LogLevel::warning, "the old certificates stay in use: " + problem);
  };
  const auto check = [this](const ProvenPeer& own) {
    return check_own_certificate(own, options_.name);
  };
  auto tls = load_tls(options_.tls, log_problem, TlsFiles::all, check);
  if (!tls) return fail(tls.error());
  tls_ = std::move(*tls);
  links_.set_filters(*tls_);
  const Status suits = check(tls_->identity());
  if (suits) return {};
  const std::string problem = printable(options_.tls, 1024) + "/tls.crt: " + suits.error().message;
  // Earlier releases accept a certificate without extendedKeyUsage. A rolling upgrade must stop at
  // the first such node instead of isolating one node after the other.
  if (!tls_->identity().has_key_usage) {
    return fail(ErrorCode::invalid_argument, "cannot use " + problem);
  }
  log_.write(LogLevel::error, problem);
  const std::lock_guard lock(board_mutex_);
  board_.certificate_problem = problem;
  return {};
}

Status NodeLoop::open_http(bool any_interface) {
  const bool logs_slow = options_.slow_request > Duration{};
  if (logs_slow || !options_.http.empty()) meter_ = std::make_unique<RequestMeter>(logs_slow);
  if (options_.http.empty()) return {};
  ConnectionProblems* problems = this;
  http_ = std::make_unique<HttpDoor>(
      reactor_, [this](const HttpCall& call) { return page(call); }, problems);
  if (tls_ != nullptr) http_->set_filters(*tls_);
  const auto listening = http_->listen(options_.http, any_interface);
  if (!listening) return fail(listening.error());
  http_address_ = *listening;
  if (tls_ == nullptr) {
    http_hosts_.emplace(http_address_, std::vector{options_.http, options_.listen, address_});
  }
  return {};
}

std::optional<HttpAnswer> NodeLoop::page(const HttpCall& call) {
  if (auto refusal = http_hosts_ ? http_hosts_->refusal(call.request) : std::nullopt)
    return refusal;
  if (auto refusal = refuse_look(call.request, call.peer, core().layout())) return refusal;
  const std::string& path = call.request.path;
  if (path.starts_with(kOwnersPath)) return owners_page(path, core());
  if (!path.starts_with(kVersionsPath)) return http_page(path, status(), *meter_);
  auto read = read_for(path);
  if (!read) return HttpAnswer{400, read.error().message + "\n"};
  submit(std::move(*read), [this, connection = call.connection](const Body& reply) {
    // A refusal comes before the door knows that the page is to come later.
    post([this, connection, page = versions_page(reply, core().layout())](bool running) {
      if (running) http_->finish(connection, page);
    });
  });
  return std::nullopt;
}

Status NodeLoop::check_client(const ClientProof& proof) {
  return check_proof(core().layout(), proof);
}

Status NodeLoop::check_client(const ClientProof& proof, const Body& body) {
  if (const auto* change = std::get_if<LayoutChange>(&body)) {
    const std::uint8_t since = has_passwords(change->layout) ? kPasswordsSince
                               : has_users(change->layout)   ? kUsersSince
                                                             : kWireVersionOldest;
    if (links_.lowest_version() < since) {
      return fail(ErrorCode::invalid_argument,
                  "some nodes run an older release, which knows no " +
                      std::string(since == kUsersSince ? "users" : "passwords") +
                      "; upgrade them first");
    }
  }
  Status allowed = check_right(core().layout(), proof, body);
  if (!allowed) ++counters_.requests_denied;
  return allowed;
}

void NodeLoop::follow_users() {
  const Layout* layout = core().layout();
  if (tls_ == nullptr || layout == nullptr || layout->version == followed_users_) return;
  followed_users_ = layout->version;
  tls_->require_proof(!has_passwords(layout->users));
}

}  // namespace dynakv
