// Certificates for clusters that have no authority of their own yet: `dynakv certs`.
//
// A node's certificate is good for servers and clients, a client's only for clients. That is how
// nodes tell each other from clients (node/net/links.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "dynakv/base/result.h"

namespace dynakv {

/// Both in PEM.
struct CertifiedKey {
  std::string certificate;
  std::string key;
};

/// Longest name in a certificate, by the standard (RFC 5280, ub-common-name).
inline constexpr std::size_t kCertifiedNameBytesMax = 64;

/// A new authority, which signs certificates for `days` from now on.
/// Errors: invalid_argument, internal.
Result<CertifiedKey> make_authority(const std::string& name, std::int64_t days);

/// A new key, and the authority's certificate that it belongs to a node or a client of this name.
/// It is valid since two days ago, because clocks differ. Errors: invalid_argument, internal.
Result<CertifiedKey> make_certificate(const CertifiedKey& authority, const std::string& name,
                                      bool is_node, std::int64_t days);

/// So many host names fit the size limit of a handshake, whatever their length.
inline constexpr std::size_t kCertifiedHostCountMax = 32;

struct CertificateRequest {
  std::string name;
  bool is_node = false;
  std::int64_t days = 0;
  /// Host names and IP addresses under which HTTPS clients reach the node.
  std::vector<std::string> hosts;
};
Result<CertifiedKey> make_certificate(const CertifiedKey& authority,
                                      const CertificateRequest& request);

/// The DNS names and IP addresses of a certificate in PEM format; none if it is malformed.
std::vector<std::string> hosts_in(const std::string& certificate);

struct Expiry {
  /// Seconds since 1970.
  std::int64_t at = 0;
  /// The file, or the CA certificate in a file, that expires then.
  std::string source;
};
/// The earliest expiry among a directory's certificate and its issuers. Errors: as for load_tls().
Result<Expiry> expiry_in(const std::string& directory);

}  // namespace dynakv
