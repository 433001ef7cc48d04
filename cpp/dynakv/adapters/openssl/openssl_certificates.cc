#include "dynakv/adapters/openssl/openssl_certificates.h"

#include <openssl/pem.h>
#include <openssl/rand.h>

#include <algorithm>
#include <new>
#include <string_view>
#include <utility>

#include "dynakv/adapters/asio/asio_hosts.h"
#include "dynakv/adapters/openssl/openssl_context.h"
#include "dynakv/adapters/openssl/openssl_handles.h"
#include "dynakv/adapters/openssl/openssl_x509.h"

namespace dynakv {
namespace {

constexpr long kDaySeconds = 24 * 3600;
constexpr std::int64_t kDaysMax = 36'500;

/// Thrown where OpenSSL fails for no reason that its caller could mend.
struct OpensslFailure {};

void require(bool done) {
  if (!done) throw OpensslFailure{};
}

template <typename Object, typename Write>
std::string pem_of(Object* object, Write write) {
  const OpensslPtr<BIO> memory(BIO_new(BIO_s_mem()));
  require(memory != nullptr && write(memory.get(), object) == 1);
  char* text = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &text);
  return {text, static_cast<std::size_t>(size)};
}

OpensslPtr<BIO> reader_of(const std::string& text) {
  OpensslPtr<BIO> reader(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  require(reader != nullptr);
  return reader;
}

void extend(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const OpensslPtr<X509_EXTENSION> extension(
      X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  require(extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1);
}

Status check(const std::string& name, std::int64_t days) {
  const bool is_plain = std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.' || c == '_' || c == '/';
  });
  if (name.empty() || name.size() > kCertifiedNameBytesMax || !is_plain) {
    return fail(ErrorCode::invalid_argument,
                "invalid certificate name \"" + printable(name) + "\"; use 1 to " +
                    std::to_string(kCertifiedNameBytesMax) +
                    " letters, digits, dots, hyphens, underscores and slashes");
  }
  if (days < -kDaysMax || days > kDaysMax) {
    return fail(ErrorCode::invalid_argument,
                "a certificate can be valid for at most " + std::to_string(kDaysMax) + " days");
  }
  return {};
}

/// Follows RFC 1123, but allows underscores and a wildcard as the first label.
bool is_host_name(std::string_view host) {
  constexpr std::size_t kHostBytesMax = 253;
  constexpr std::size_t kLabelBytesMax = 63;
  constexpr std::string_view kDigits = "0123456789";
  constexpr std::string_view kLabelCharacters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  if (host.size() > kHostBytesMax) return false;
  if (host.starts_with("*.")) host.remove_prefix(2);
  for (;;) {
    const std::string_view label = host.substr(0, host.find('.'));
    if (label.empty() || label.size() > kLabelBytesMax || label.front() == '-' ||
        label.back() == '-' || label.find_first_not_of(kLabelCharacters) != label.npos) {
      return false;
    }
    // A numeric last label is a mistyped IP address.
    if (label.size() == host.size()) return label.find_first_not_of(kDigits) != label.npos;
    host.remove_prefix(label.size() + 1);
  }
}

/// The subjectAltName extension, in the syntax of OpenSSL's configuration.
Result<std::string> alternative_names_of(const CertificateRequest& request) {
  if (request.hosts.size() > kCertifiedHostCountMax) {
    return fail(ErrorCode::invalid_argument, "a certificate can name at most " +
                                                 std::to_string(kCertifiedHostCountMax) + " hosts");
  }
  std::string names = "DNS:" + request.name;
  for (const std::string& host : request.hosts) {
    const bool is_address = is_ip_address(host);
    if (!is_address && !is_host_name(host)) {
      return fail(ErrorCode::invalid_argument,
                  "\"" + printable(host) +
                      "\" is neither a host name nor an IP address; write it in ASCII, without a "
                      "scheme or port, such as db1.example.com or 10.0.0.1");
    }
    if (is_address || host != request.name) names += (is_address ? ",IP:" : ",DNS:") + host;
  }
  return names;
}

/// Without extensions and signature.
OpensslPtr<X509> begin_certificate(const std::string& name, EVP_PKEY* key, std::int64_t days) {
  OpensslPtr<X509> certificate(X509_new());
  require(certificate != nullptr);
  X509* c = certificate.get();
  std::uint64_t serial = 0;
  require(RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof(serial)) == 1);
  require(X509_set_version(c, X509_VERSION_3) == 1);
  require(ASN1_INTEGER_set_uint64(X509_get_serialNumber(c), serial) == 1);
  require(X509_gmtime_adj(X509_getm_notBefore(c), -2 * kDaySeconds) != nullptr);
  require(X509_time_adj_ex(X509_getm_notAfter(c), static_cast<int>(days), 0, nullptr) != nullptr);
  const auto* text = reinterpret_cast<const unsigned char*>(name.c_str());
  require(X509_NAME_add_entry_by_NID(X509_get_subject_name(c), NID_commonName, MBSTRING_UTF8, text,
                                     -1, -1, 0) == 1);
  require(X509_set_pubkey(c, key) == 1);
  return certificate;
}

CertifiedKey finish_certificate(X509* certificate, EVP_PKEY* key, EVP_PKEY* signing_key) {
  // EdDSA takes no separate digest.
  const bool is_eddsa =
      EVP_PKEY_is_a(signing_key, "ED25519") || EVP_PKEY_is_a(signing_key, "ED448");
  require(X509_sign(certificate, signing_key, is_eddsa ? nullptr : EVP_sha256()) > 0);
  return {pem_of(certificate, PEM_write_bio_X509), pem_of(key, [](BIO* to, EVP_PKEY* each) {
            return PEM_write_bio_PKCS8PrivateKey(to, each, nullptr, nullptr, 0, nullptr, nullptr);
          })};
}

OpensslPtr<EVP_PKEY> new_key() {
  OpensslPtr<EVP_PKEY> key(EVP_EC_gen("P-256"));
  require(key != nullptr);
  return key;
}

CertifiedKey sign_authority(const std::string& name, std::int64_t days) {
  const auto key = new_key();
  const auto certificate = begin_certificate(name, key.get(), days);
  X509* c = certificate.get();
  require(X509_set_issuer_name(c, X509_get_subject_name(c)) == 1);
  extend(c, c, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  extend(c, c, NID_key_usage, "critical,keyCertSign,cRLSign");
  extend(c, c, NID_subject_key_identifier, "hash");
  return finish_certificate(c, key.get(), key.get());
}

Result<CertifiedKey> sign_certificate(const CertifiedKey& authority,
                                      const CertificateRequest& request) {
  const auto alternative_names = alternative_names_of(request);
  if (!alternative_names) return fail(alternative_names.error());
  const OpensslPtr<X509> issuer(
      PEM_read_bio_X509(reader_of(authority.certificate).get(), nullptr, nullptr, nullptr));
  // An empty password, or OpenSSL would ask for one on the terminal.
  char no_password[] = "";
  const OpensslPtr<EVP_PKEY> issuer_key(
      PEM_read_bio_PrivateKey(reader_of(authority.key).get(), nullptr, nullptr, no_password));
  if (issuer == nullptr || issuer_key == nullptr ||
      X509_check_private_key(issuer.get(), issuer_key.get()) != 1) {
    return fail(ErrorCode::invalid_argument,
                "the CA certificate and key cannot be used: " + last_openssl_error());
  }
  const auto key = new_key();
  const auto certificate = begin_certificate(request.name, key.get(), request.days);
  X509* c = certificate.get();
  require(X509_set_issuer_name(c, X509_get_subject_name(issuer.get())) == 1);
  extend(c, issuer.get(), NID_basic_constraints, "critical,CA:FALSE");
  extend(c, issuer.get(), NID_key_usage, "critical,digitalSignature");
  extend(c, issuer.get(), NID_ext_key_usage,
         request.is_node ? "serverAuth,clientAuth" : "clientAuth");
  extend(c, issuer.get(), NID_subject_alt_name, *alternative_names);
  extend(c, issuer.get(), NID_subject_key_identifier, "hash");
  extend(c, issuer.get(), NID_authority_key_identifier, "keyid");
  return finish_certificate(c, key.get(), issuer_key.get());
}

template <typename Sign>
Result<CertifiedKey> checked(const std::string& name, std::int64_t days, Sign sign) {
  if (const Status valid = check(name, days); !valid) return fail(valid.error());
  const OpensslSection section;
  ERR_clear_error();
  try {
    return sign();
  } catch (const OpensslFailure&) {
    return fail(ErrorCode::internal, "cannot create the certificate: " + last_openssl_error());
  }
}

}  // namespace

Result<CertifiedKey> make_authority(const std::string& name, std::int64_t days) {
  return checked(name, days, [&] { return sign_authority(name, days); });
}

Result<CertifiedKey> make_certificate(const CertifiedKey& authority, const std::string& name,
                                      bool is_node, std::int64_t days) {
  return make_certificate(authority, {name, is_node, days, {}});
}

Result<CertifiedKey> make_certificate(const CertifiedKey& authority,
                                      const CertificateRequest& request) {
  return checked(request.name, request.days, [&] { return sign_certificate(authority, request); });
}

std::vector<std::string> hosts_in(const std::string& certificate) {
  const OpensslSection section;
  const OpensslPtr<BIO> reader(
      BIO_new_mem_buf(certificate.data(), static_cast<int>(certificate.size())));
  if (reader == nullptr) throw std::bad_alloc();
  char no_password[] = "";
  const OpensslPtr<X509> parsed(PEM_read_bio_X509(reader.get(), nullptr, nullptr, no_password));
  if (parsed == nullptr) return {};
  std::vector<std::string> hosts = dns_names_of(parsed.get());
  for (std::string& address : ip_addresses_of(parsed.get())) hosts.push_back(std::move(address));
  return hosts;
}

Result<Expiry> expiry_in(const std::string& directory) {
  const OpensslSection section;
  const auto loaded = load_context(directory, TlsFiles::all);
  if (!loaded) return fail(loaded.error());
  return Expiry{loaded->expires_at, loaded->first_to_expire};
}

}  // namespace dynakv
