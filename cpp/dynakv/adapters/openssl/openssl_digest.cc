#include "dynakv/adapters/openssl/openssl_digest.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include "dynakv/adapters/openssl/openssl_section.h"
#include "dynakv/base/text.h"

namespace dynakv {
namespace {

const unsigned char* raw(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

Bytes sha256(BytesView bytes) {
  const OpensslSection section;
  Bytes digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(raw(bytes), bytes.size(), reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

Bytes sha1_hex(BytesView bytes) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  const OpensslSection section;
  SHA1(raw(bytes), bytes.size(), digest.data());
  return to_hex({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

Bytes encode_base64(BytesView bytes) {
  Bytes text((bytes.size() + 2) / 3 * 4 + 1, '\0');  // OpenSSL adds a NUL
  const int size = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()), raw(bytes),
                                   static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(size));
  return text;
}

std::optional<Bytes> decode_base64(BytesView text) {
  if (text.empty()) return Bytes();
  // OpenSSL skips white space, and accepts padding anywhere.
  const std::size_t end = std::min(text.find('='), text.size());
  const bool is_padded = text.size() % 4 == 0 && text.size() - end <= 2 &&
                         text.find_first_not_of('=', end) == BytesView::npos;
  if (!is_padded || text.find_first_of(" \t\r\n-") != BytesView::npos) return std::nullopt;
  Bytes bytes(text.size() / 4 * 3, '\0');
  const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()), raw(text),
                                   static_cast<int>(text.size()));
  if (size < 0) return std::nullopt;
  // OpenSSL counts what stands for the padding, too.
  const std::size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  bytes.resize(static_cast<std::size_t>(size) - padding);
  return bytes;
}

}  // namespace dynakv
