// As ByteWriter (base/byte_io.h), for many small fields: they are collected here, so that the
// buffer grows once for all of them. The buffer is complete only after flush().
#pragma once

#include <concepts>
#include <cstring>
#include <utility>

#include "dynakv/base/bytes.h"

namespace dynakv {

class BufferedWriter {
 public:
  explicit BufferedWriter(Bytes* out) : out_(out) {}

  /// Begins anew. What was not flushed is dropped.
  void set_buffer(Bytes* out) {
    out_ = out;
    used_ = 0;
  }
  [[gnu::noinline]] void flush() { out_->append(scratch_, std::exchange(used_, 0)); }

  template <std::unsigned_integral T>
  [[gnu::always_inline]] void fixed(T value) {
    char* at = room_for(sizeof(T));
    used_ += sizeof(T);
    std::memcpy(at, &value, sizeof(T));
  }

  [[gnu::always_inline]] void varint(std::uint64_t value) {
    char* at = room_for(kVarintBytesMax);
    for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
    *at++ = static_cast<char>(value);
    used_ = static_cast<std::size_t>(at - scratch_);
  }

  void string(BytesView bytes) {
    varint(bytes.size());
    if (used_ + bytes.size() > sizeof(scratch_)) {
      flush();
      out_->append(bytes);
    } else if (!bytes.empty()) {
      std::memcpy(scratch_ + std::exchange(used_, used_ + bytes.size()), bytes.data(),
                  bytes.size());
    }
  }

 private:
  static constexpr std::size_t kVarintBytesMax = 10;

  [[gnu::always_inline]] char* room_for(std::size_t bytes) {
    if (used_ + bytes > sizeof(scratch_)) flush();
    return scratch_ + used_;
  }

  Bytes* out_;
  std::size_t used_ = 0;
  char scratch_[512];
};

}  // namespace dynakv
