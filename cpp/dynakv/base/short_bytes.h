// Bytes that need no memory of their own up to the length of a usual key, such as a UUID with a
// prefix.
//
// Why: a request's key and bucket are copied or moved about ten times on its way. A std::string has
// room for 15 bytes, and calls memcpy() for each move of them. Here a copy or a move is a few
// instructions, whatever the length, because all of the room is copied.
#pragma once

#include <concepts>
#include <cstddef>
#include <utility>

#include "dynakv/base/bytes.h"

namespace dynakv {

class ShortBytes {
 public:
  static constexpr std::size_t kInlineBytesMax = 48;

  ShortBytes() = default;
  ShortBytes(BytesView bytes) { fill(bytes); }
  ShortBytes(const Bytes& bytes) { fill(bytes); }
  ShortBytes(const char* text) { fill(text); }
  ShortBytes(const ShortBytes& other) : room_(other.room_), size_(other.size_) {
    if (is_long()) fill(other);
  }
  ShortBytes(ShortBytes&& other) noexcept
      : room_(other.room_), size_(std::exchange(other.size_, 0)) {}
  ShortBytes& operator=(ShortBytes other) noexcept {
    clear();
    room_ = other.room_;
    size_ = std::exchange(other.size_, 0);
    return *this;
  }
  ~ShortBytes() { clear(); }

  /// REQUIRES: they are not its own.
  void assign(BytesView bytes) {
    clear();
    fill(bytes);
  }
  void clear() {
    if (is_long()) delete[] room_.elsewhere;
    size_ = 0;
  }

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  operator BytesView() const { return {is_long() ? room_.elsewhere : room_.here, size_}; }
  template <std::convertible_to<BytesView> Other>
  bool operator==(const Other& other) const {
    return BytesView(*this) == BytesView(other);
  }

 private:
  bool is_long() const { return size_ > kInlineBytesMax; }
  /// REQUIRES: it owns no memory.
  void fill(BytesView bytes) {
    const bool fits = bytes.size() <= kInlineBytesMax;
    bytes.copy(fits ? room_.here : (room_.elsewhere = new char[bytes.size()]), bytes.size());
    size_ = bytes.size();
  }

  union {
    char here[kInlineBytesMax];
    char* elsewhere;
  } room_{};
  std::size_t size_ = 0;
};

}  // namespace dynakv
