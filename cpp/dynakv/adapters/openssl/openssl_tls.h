// TLS 1.3 by OpenSSL, for both sides of a connection.
//
// Each side shows a certificate of the cluster's authority, clients too: whoever has none learns
// nothing and is sent away before a message of ours is read. Only where users have passwords may a
// client come without one. Names are compared by those who know them (node/net/links.h), and not
// with host names: nodes may move, and members have names.
//
// The certificates are in a directory with the files ca.crt, tls.crt and tls.key, as Kubernetes
// mounts them; a client with a password needs only the first. New connections use what is there
// when they begin, so certificates are renewed without a restart; files that do not fit each other
// are ignored until they do.
//
// Threads: one, for the filters and all that they make.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "dynakv/adapters/stream_filter.h"
#include "dynakv/base/result.h"

namespace dynakv {

/// Told, once each time, why new files in the directory are not used.
using TlsProblem = std::function<void(const std::string&)>;

enum class TlsFiles {
  all,
  /// The side's own certificate and key may both be missing.
  authority_at_least,
};

/// Whether a certificate suits this side.
using TlsCheck = std::function<Status(const ProvenPeer&)>;

/// A certificate that passes `check` is never replaced by one that fails it.
/// Errors: invalid_argument: a file is missing or malformed, a certificate in the chain has
/// expired, or the key is encrypted or does not match the certificate.
Result<std::unique_ptr<StreamFilters>> load_tls(const std::string& directory, TlsProblem on_problem,
                                                TlsFiles needed = TlsFiles::all,
                                                TlsCheck check = nullptr);

}  // namespace dynakv
