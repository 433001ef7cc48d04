#include "dynakv/adapters/openssl/openssl_context.h"

#include <openssl/pem.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <new>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "dynakv/adapters/openssl/openssl_x509.h"
#include "dynakv/adapters/system/os.h"

namespace dynakv {
namespace {

/// Largest chain of certificates that the other side may send, bytes.
constexpr long kChainBytesMax = 16 << 10;
/// Bounds the search for issuers: cross-signed CAs can form a cycle.
constexpr std::size_t kChainLengthMax = 16;

constexpr char kRemedy[] =
    "; the directory must contain ca.crt, tls.crt and tls.key, which `dynakv certs` creates";

Error unusable(const std::string& path, const std::string& cause) {
  return {ErrorCode::invalid_argument, "cannot use " + printable(path, 1024) + ": " + cause};
}

bool exists(const std::string& path) { return os::file_stamp(path) != os::FileStamp{}; }

Result<OpensslPtr<BIO>> open_file(const std::string& path) {
  OpensslPtr<BIO> file(BIO_new_file(path.c_str(), "r"));
  if (file != nullptr) return file;
  const int error = errno;
  const bool is_missing = error == ENOENT || error == ENOTDIR;
  return fail(unusable(path, std::generic_category().message(error) + (is_missing ? kRemedy : "")));
}

/// Keeps OpenSSL from prompting on the terminal, and records that it wanted to.
int refuse_passphrase(char*, int, int, void* was_asked) {
  *static_cast<bool*>(was_asked) = true;
  return -1;
}

/// At least one, in the order of the file.
Result<Certificates> read_certificates(const std::string& path) {
  const auto file = open_file(path);
  if (!file) return fail(file.error());
  Certificates found;
  bool was_asked = false;
  ERR_clear_error();
  while (X509* next = PEM_read_bio_X509_AUX(file->get(), nullptr, refuse_passphrase, &was_asked)) {
    found.emplace_back(next);
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    return fail(unusable(path, "a certificate in it is malformed (" + last_openssl_error() + ")"));
  }
  if (found.empty()) return fail(unusable(path, "it contains no certificate in PEM format"));
  return found;
}

Result<OpensslPtr<EVP_PKEY>> read_key(const std::string& path) {
  const auto file = open_file(path);
  if (!file) return fail(file.error());
  bool was_asked = false;
  OpensslPtr<EVP_PKEY> key(
      PEM_read_bio_PrivateKey(file->get(), nullptr, refuse_passphrase, &was_asked));
  if (key != nullptr) return key;
  return fail(unusable(path, was_asked ? "the key is encrypted with a passphrase; decrypt it with "
                                         "`openssl pkey -in ENCRYPTED -out tls.key`"
                                       : "it contains no private key in PEM format"));
}

std::string algorithm_of(const EVP_PKEY* key) {
  const char* name = key == nullptr ? nullptr : EVP_PKEY_get0_type_name(key);
  return name == nullptr ? "unknown algorithm" : name;
}

OpensslPtr<SSL_CTX> new_context(const Certificates& authorities) {
  OpensslPtr<SSL_CTX> context(SSL_CTX_new(TLS_method()));
  if (context == nullptr) throw std::bad_alloc();
  SSL_CTX* c = context.get();
  SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION);
  // Connections are long-lived, so session resumption gains nothing.
  SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(c, 0);
  SSL_CTX_set_mode(c, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_max_cert_list(c, kChainBytesMax);
  X509_STORE* trusted = SSL_CTX_get_cert_store(c);
  X509_STORE_set_flags(trusted, X509_V_FLAG_PARTIAL_CHAIN);
  for (const OpensslPtr<X509>& each : authorities) {
    if (X509_STORE_add_cert(trusted, each.get()) != 1) throw std::bad_alloc();
  }
  return context;
}

/// OpenSSL loads certificates that it cannot use in TLS 1.3, such as those with DSA keys or on the
/// curve secp256k1. A handshake with itself, in memory and without verification, finds them.
bool completes_handshake(SSL_CTX* context) {
  const OpensslPtr<SSL> client(SSL_new(context));
  const OpensslPtr<SSL> server(SSL_new(context));
  BIO* client_end = nullptr;
  BIO* server_end = nullptr;
  if (client == nullptr || server == nullptr ||
      BIO_new_bio_pair(&client_end, 4 * kChainBytesMax, &server_end, 4 * kChainBytesMax) != 1) {
    throw std::bad_alloc();
  }
  SSL_set_bio(client.get(), client_end, client_end);
  SSL_set_bio(server.get(), server_end, server_end);
  ERR_clear_error();
  const auto goes_on = [](const OpensslPtr<SSL>& side, int result) {
    return result == 1 || SSL_get_error(side.get(), result) == SSL_ERROR_WANT_READ;
  };
  // Two rounds, and a third if the server asks for another key share.
  for (int round = 0; round < 3; ++round) {
    if (!goes_on(client, SSL_connect(client.get()))) return false;
    if (!goes_on(server, SSL_accept(server.get()))) return false;
    if (SSL_is_init_finished(server.get()) == 1) return true;
  }
  return false;
}

Status use_key_pair(SSL_CTX* context, const Certificates& own, const std::string& directory) {
  const std::string key_path = directory + kKeyFile;
  const auto key = read_key(key_path);
  if (!key) return fail(key.error());
  X509* leaf = own.front().get();
  // OpenSSL keeps one pair per algorithm, so it accepts a key of another algorithm without
  // complaint, and is then left without a certificate.
  if (X509_check_private_key(leaf, key->get()) != 1) {
    return fail(unusable(key_path, "the private key (" + algorithm_of(key->get()) +
                                       ") does not match the first certificate in tls.crt (" +
                                       algorithm_of(X509_get0_pubkey(leaf)) + ")"));
  }
  const auto add_issuer = [context](const OpensslPtr<X509>& issuer) {
    return SSL_CTX_add1_chain_cert(context, issuer.get()) == 1;
  };
  if (SSL_CTX_use_certificate(context, leaf) != 1 ||
      SSL_CTX_use_PrivateKey(context, key->get()) != 1 ||
      !std::all_of(own.begin() + 1, own.end(), add_issuer)) {
    return fail(unusable(directory + kCertificateFile, last_openssl_error()));
  }
  if (completes_handshake(context)) return {};
  return fail(unusable(directory + kCertificateFile,
                       "it does not work with TLS 1.3 (" + last_openssl_error() +
                           "); use an RSA, Ed25519, P-256 or P-384 key, and a chain below 16 KiB"));
}

struct ChainEntry {
  X509* certificate;
  std::string_view file;

  std::int64_t expires_at() const { return seconds_of(X509_get0_notAfter(certificate)); }
};

/// This side's certificate and its issuers. Other CAs in ca.crt, such as one that is being retired,
/// are left out.
std::vector<ChainEntry> chain_of(const Certificates& own, const Certificates& authorities) {
  std::vector<ChainEntry> chain{{own.front().get(), kCertificateFile}};
  bool is_anchored = false;
  while (chain.size() < kChainLengthMax) {
    X509* last = chain.back().certificate;
    if (X509* trusted = issuer_among(last, authorities)) {
      chain.push_back({trusted, kAuthorityFile});
      is_anchored = true;
    } else if (X509* sent = is_anchored ? nullptr : issuer_among(last, own)) {
      chain.push_back({sent, kCertificateFile});
    } else {
      break;
    }
  }
  return chain;
}

}  // namespace

Result<TlsContext> load_context(const std::string& directory, TlsFiles needed) {
  const auto authorities = read_certificates(directory + kAuthorityFile);
  if (!authorities) return fail(authorities.error());
  TlsContext loaded{.context = new_context(*authorities)};
  const bool has_own = exists(directory + kCertificateFile) || exists(directory + kKeyFile);
  if (needed == TlsFiles::authority_at_least && !has_own) return loaded;

  const auto own = read_certificates(directory + kCertificateFile);
  if (!own) return fail(own.error());
  if (const Status used = use_key_pair(loaded.context.get(), *own, directory); !used) {
    return fail(used.error());
  }
  X509* leaf = own->front().get();
  loaded.identity = identity_of(leaf);
  loaded.valid_from = seconds_of(X509_get0_notBefore(leaf));

  const std::vector<ChainEntry> chain = chain_of(*own, *authorities);
  loaded.is_anchored = chain.back().file == kAuthorityFile;
  const ChainEntry first = std::ranges::min(chain, {}, &ChainEntry::expires_at);
  const bool is_leaf = first.certificate == leaf;
  loaded.expires_at = first.expires_at();
  loaded.first_to_expire =
      (is_leaf ? ""
               : "the CA certificate " + quoted_name(X509_get_subject_name(first.certificate)) +
                     " in ") +
      printable(directory + std::string(first.file), 1024);
  if (loaded.expires_at > std::time(nullptr)) return loaded;
  return fail(
      ErrorCode::invalid_argument,
      loaded.first_to_expire + " has expired (" + date_of(X509_get0_notAfter(first.certificate)) +
          "); " +
          (is_leaf ? "create a new one with `dynakv certs`" : "replace it on every machine"));
}

}  // namespace dynakv
