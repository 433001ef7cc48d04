#include "dynakv/node/net/access_control.h"

#include <utility>

#include "dynakv/adapters/openssl/openssl_tls.h"
#include "dynakv/node/net/node_certificate.h"
#include "dynakv/node/net/older_peers.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"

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

Status AccessControl::authorize(const Layout* layout, const ClientProof& proof, const Body& body,
                                const Links& links) {
  if (const auto* change = get_if<LayoutChange>(&body)) {
    // Once the layout has clears, older nodes are refused at the handshake.
    const bool is_first_clear =
        has_clears(change->layout) && layout != nullptr && layout->clears.empty();
    if (is_first_clear && links.peers().lowest_version_seen() < kClearsSince) {
      return fail(ErrorCode::invalid_argument,
                  "some nodes run an older release that cannot drop or clear buckets; upgrade "
                  "them first");
    }
    if (layout != nullptr) {
      if (Status known = check_members_support(*change, *layout, links); !known) return known;
    }
  }
  Status allowed = check_right(layout, proof, body);
  if (!allowed) ++requests_denied_;
  return allowed;
}

}  // namespace dynakv
