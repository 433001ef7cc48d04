// Directories with certificates, as nodes and clients are given them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include "dynakv/adapters/openssl/openssl_certificates.h"
#include "dynakv/base/check.h"

namespace dynakv {

/// An authority of its own, and a directory for each who has a certificate of it.
class TestAuthority {
 public:
  explicit TestAuthority(std::string directory)
      : directory_(std::move(directory)), authority_(make_authority("tests", 365).value()) {}

  /// Returns the directory for `tls`.
  std::string certify(const std::string& name, bool is_node = true, std::int64_t days = 30) const {
    const std::string own = directory_ + "/" + name;
    std::filesystem::create_directories(own);
    const CertifiedKey made = make_certificate(authority_, name, is_node, days).value();
    write(own + "/ca.crt", authority_.certificate);
    write(own + "/tls.crt", made.certificate);
    write(own + "/tls.key", made.key);
    return own;
  }

  const CertifiedKey& own() const { return authority_; }

  static void write(const std::string& path, const std::string& text) {
    std::ofstream file(path, std::ios::binary | std::ios::trunc);
    file << text;
    DYNAKV_CHECK(file.good());
  }

 private:
  std::string directory_;
  CertifiedKey authority_;
};

}  // namespace dynakv
