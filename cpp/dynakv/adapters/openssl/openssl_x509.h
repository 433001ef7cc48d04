// Reads the fields of X.509 certificates: names, key usage, validity and issuers.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "dynakv/adapters/openssl/openssl_handles.h"
#include "dynakv/adapters/stream_filter.h"

namespace dynakv {

using Certificates = std::vector<OpensslPtr<X509>>;

/// The DNS names among the subject alternative names.
std::vector<std::string> dns_names_of(const X509* certificate);
/// The IP addresses among the subject alternative names, as text.
std::vector<std::string> ip_addresses_of(const X509* certificate);

/// The names (DNS names, then the common name) and the roles that the certificate proves.
ProvenPeer identity_of(X509* certificate);

/// A distinguished name for messages, in quotes and without control characters.
std::string quoted_name(const X509_NAME* name);

/// Seconds since 1970.
std::int64_t seconds_of(const ASN1_TIME* time);
/// For messages: "2027-01-31 12:00:00 UTC".
std::string date_of(const ASN1_TIME* time);

/// The candidate that signed `certificate`; of several, the one that expires last. Null if there is
/// none, or if `certificate` is a root.
X509* issuer_among(X509* certificate, std::span<const OpensslPtr<X509>> candidates);

}  // namespace dynakv
