// A node's TLS configuration, and the authorization of requests on its native port.
//
// Threads: the node's.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "dynakv/adapters/stream_filter.h"
#include "dynakv/node/net/links.h"
#include "dynakv/node/support/log.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv {

class AccessControl {
 public:
  /// Both arguments must outlive this object.
  AccessControl(const NodeOptions& options, Log& log) : options_(options), log_(log) {}

  /// Loads the certificates, if the options name any. Errors: those of load_tls(), and
  /// invalid_argument for a certificate that only earlier releases accept.
  Status load_certificates();
  /// Null if connections are not encrypted.
  StreamFilters* tls() const { return tls_.get(); }
  /// Why peers would reject the certificate that was loaded; empty if they would accept it.
  const std::string& certificate_problem() const { return certificate_problem_; }
  /// Whether the node's ports may listen on addresses other than loopback.
  bool allows_any_interface() const { return options_.insecure || tls_ != nullptr; }

  /// Call when the layout may have changed. Once users have passwords, clients may connect without
  /// a certificate. `layout` may be null.
  void follow_users(const Layout* layout);
  /// Whether the client may send this request. Errors: those of check_right().
  Status authorize(const Layout* layout, const ClientProof& proof, const Body& body);
  std::uint64_t requests_denied() const { return requests_denied_; }

 private:
  const NodeOptions& options_;
  Log& log_;
  std::unique_ptr<StreamFilters> tls_;
  std::string certificate_problem_;
  LayoutVersion followed_users_{};
  std::uint64_t requests_denied_ = 0;
};

}  // namespace dynakv
