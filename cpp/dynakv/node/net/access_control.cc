#include "dynakv/node/net/access_control.h"

#include <utility>

#include "dynakv/adapters/openssl/openssl_tls.h"
#include "dynakv/node/net/node_certificate.h"

namespace dynakv {

Status AccessControl::load_certificates() {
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
  const Status suits = check(tls_->identity());
  if (suits) return {};
  const std::string problem = printable(options_.tls, 1024) + "/tls.crt: " + suits.error().message;
  // Earlier releases accept a certificate without extendedKeyUsage. A rolling upgrade must stop at
  // the first such node instead of isolating one node after the other.
  if (!tls_->identity().has_key_usage) {
    return fail(ErrorCode::invalid_argument, "cannot use " + problem);
  }
  log_.write(LogLevel::error, problem);
  certificate_problem_ = problem;
  return {};
}

void AccessControl::follow_users(const Layout* layout) {
  if (tls_ == nullptr || layout == nullptr || layout->version == followed_users_) return;
  followed_users_ = layout->version;
  tls_->require_proof(!has_passwords(layout->users));
}

Status AccessControl::authorize(const Layout* layout, const ClientProof& proof, const Body& body) {
  Status allowed = check_right(layout, proof, body);
  if (!allowed) ++requests_denied_;
  return allowed;
}

}  // namespace dynakv
