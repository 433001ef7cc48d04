// Writing and reading little-endian numbers, varints and length-prefixed byte strings in one
// contiguous buffer.
//
// Reading is total: a reader that runs past its end or meets a malformed number goes bad and
// returns zeros from then on; ok() says so at the end. Each length is compared with the bytes that
// are left before it is used, so hostile input can never make us allocate more than it sent.
#pragma once

#include <concepts>
#include <cstring>
#include <utility>

#include "dynakv/base/bytes.h"

namespace dynakv {

class ByteWriter {
 public:
  explicit ByteWriter(Bytes& out) : out_(out) {}

  template <std::unsigned_integral T>
  void fixed(T value) {
    if constexpr (sizeof(T) == 1) return out_.push_back(static_cast<char>(value));
    char raw[sizeof(T)];
    std::memcpy(raw, &value, sizeof(T));
    out_.append(raw, sizeof(T));
  }

  /// Base-128, least significant group first; 1 to 10 bytes.
  void varint(std::uint64_t value) {
    while (value >= 0x80) {
      out_.push_back(static_cast<char>(value | 0x80));
      value >>= 7;
    }
    out_.push_back(static_cast<char>(value));
  }

  /// The bytes without their length.
  void raw(BytesView bytes) { out_.append(bytes); }

  /// A varint length, then the bytes.
  void string(BytesView bytes) {
    varint(bytes.size());
    out_.append(bytes);
  }

 private:
  Bytes& out_;
};

class ByteReader {
 public:
  explicit ByteReader(BytesView in) : at_(in.data()), end_(in.data() + in.size()) {}

  bool ok() const { return ok_; }
  bool at_end() const { return at_ == end_; }
  std::size_t left() const { return static_cast<std::size_t>(end_ - at_); }

  /// True when everything was read and nothing was malformed.
  bool finished() const { return ok_ && at_end(); }

  template <std::unsigned_integral T>
  T fixed() {
    T value = 0;
    if (left() < sizeof(T)) [[unlikely]]
      return bad<T>();
    std::memcpy(&value, at_, sizeof(T));
    at_ += sizeof(T);
    return value;
  }

  /// Refuses a form longer than needed, so that equal values have equal bytes.
  std::uint64_t varint() {
    const bool is_short = !at_end() && static_cast<unsigned char>(*at_) < 0x80;
    if (is_short) return static_cast<unsigned char>(*at_++);
    const Varint found = long_varint(at_, end_);
    if (found.end == nullptr) return bad<std::uint64_t>();
    at_ = found.end;
    return found.value;
  }

  /// So many bytes, as a view into the input; valid as long as the input is.
  BytesView raw(std::uint64_t size) {
    if (size > left()) return bad<BytesView>();
    return {std::exchange(at_, at_ + size), static_cast<std::size_t>(size)};
  }

  /// A length, and so many bytes: see raw().
  BytesView string() { return raw(varint()); }

  /// A count of items that take at least `item_bytes_min` bytes each. Marks the input as malformed
  /// when the rest of it cannot hold that many.
  std::size_t count(std::size_t item_bytes_min) {
    const std::uint64_t value = varint();
    if (value > 0 && value > left() / item_bytes_min) return bad<std::size_t>();
    return static_cast<std::size_t>(value);
  }

  /// Marks the input as malformed.
  void refuse() { bad<int>(); }

 private:
  struct Varint {
    std::uint64_t value = 0;
    /// Null: it is malformed.
    const char* end = nullptr;
  };

  /// It knows nothing of the reader, which can then stay in registers.
  [[gnu::noinline]] static Varint long_varint(const char* at, const char* end) {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && at != end; shift += 7) {
      const auto byte = static_cast<unsigned char>(*at++);
      const std::uint64_t group = byte & 0x7f;
      if (shift == 63 && group > 1) return {};
      value |= group << shift;
      if (byte < 0x80) return byte == 0 && shift > 0 ? Varint{} : Varint{value, at};
    }
    return {};
  }

  template <typename T>
  T bad() {
    ok_ = false;
    at_ = end_;
    return T{};
  }

  const char* at_;
  const char* end_;
  bool ok_ = true;
};

}  // namespace dynakv
