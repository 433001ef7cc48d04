// Loads a TLS directory (ca.crt, tls.crt, tls.key) into an OpenSSL context, and checks that its
// files fit each other.
//
// Every certificate in ca.crt is a trust anchor, whether it is a root or an intermediate CA.
// tls.crt holds this side's certificate, followed by any intermediate CAs.
#pragma once

#include <cstdint>
#include <string>

#include "dynakv/adapters/openssl/openssl_handles.h"
#include "dynakv/adapters/openssl/openssl_tls.h"

namespace dynakv {

inline constexpr char kAuthorityFile[] = "/ca.crt";
inline constexpr char kCertificateFile[] = "/tls.crt";
inline constexpr char kKeyFile[] = "/tls.key";

struct TlsContext {
  OpensslPtr<SSL_CTX> context;
  /// The other fields describe this side's certificate, and are empty without one.
  ProvenPeer identity;
  /// It chains to a CA in this side's own ca.crt.
  bool is_anchored = false;
  /// The start of its validity, in seconds since 1970.
  std::int64_t valid_from = 0;
  /// The earliest expiry among it and its issuers, in seconds since 1970.
  std::int64_t expires_at = 0;
  /// The file, or the CA certificate in a file, that expires then.
  std::string first_to_expire;
};

/// Errors: as for load_tls().
Result<TlsContext> load_context(const std::string& directory, TlsFiles needed);

}  // namespace dynakv
