// OpenSSL's objects, which end with their handles, and its errors as text.
#pragma once

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <array>
#include <memory>
#include <string>

#include "dynakv/adapters/openssl/openssl_section.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

struct OpensslFree {
  void operator()(SSL_CTX* context) const {
    const OpensslSection section;
    SSL_CTX_free(context);
  }
  void operator()(SSL* connection) const {
    const OpensslSection section;
    SSL_free(connection);
  }
  void operator()(BIO* stream) const { BIO_free(stream); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(X509_EXTENSION* extension) const { X509_EXTENSION_free(extension); }
  void operator()(GENERAL_NAMES* names) const { GENERAL_NAMES_free(names); }
};
template <typename Object>
using OpensslPtr = std::unique_ptr<Object, OpensslFree>;

/// What the last call on this thread that failed has to say.
inline std::string last_openssl_error() {
  const unsigned long code = ERR_peek_last_error();
  if (code == 0) return "no reason given";
  if (const char* reason = ERR_reason_error_string(code)) return reason;
  std::array<char, 256> text{};
  ERR_error_string_n(code, text.data(), text.size());
  return text.data();
}

}  // namespace dynakv
