// Bytes that need no memory of their own up to the length of a usual key, such as a UUID with a
// prefix. A std::string has room for 15, and a key is copied for each owner that is asked.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>

#include "dynakv/base/bytes.h"

namespace dynakv {

class ShortBytes {
 public:
  ShortBytes() = default;
  ShortBytes(BytesView bytes) { assign(bytes); }
  ShortBytes(const Bytes& bytes) { assign(bytes); }
  ShortBytes(const char* text) { assign(text); }

  /// REQUIRES: they are not its own.
  void assign(BytesView bytes) {
    bytes_.resize(bytes.size());
    bytes.copy(bytes_.data(), bytes.size());
  }
  std::size_t size() const { return bytes_.size(); }
  operator BytesView() const { return {bytes_.data(), bytes_.size()}; }

 private:
  absl::InlinedVector<char, 48> bytes_;
};

}  // namespace dynakv
