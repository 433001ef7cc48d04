// Owned and borrowed byte strings.
//
// Keys, values and encoded objects are bytes without an encoding. std::string is used as the owner
// because it keeps short keys inline and moves cheaply; it never means text here.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>

namespace dynakv {

using Bytes = std::string;
using BytesView = std::string_view;

/// What budgets count for a Bytes beside its content, and for an item that contains some. They
/// never take the size of a library's class, because a seed must give the same run on each
/// platform.
inline constexpr std::size_t kBytesOverhead = 32;
inline constexpr std::size_t kItemOverhead = 128;

/// The order of bytes. Most keys differ in the first eight, which one comparison tells.
struct BytesLess {
  using is_transparent = void;

  bool operator()(BytesView a, BytesView b) const {
    if (a.size() < sizeof(std::uint64_t) || b.size() < sizeof(std::uint64_t)) return a < b;
    const std::uint64_t first = number_at(a.data());
    const std::uint64_t second = number_at(b.data());
    return first != second ? first < second : a < b;
  }

 private:
  static std::uint64_t number_at(const char* bytes) {
    std::uint64_t number = 0;
    std::memcpy(&number, bytes, sizeof(number));
    if constexpr (std::endian::native == std::endian::little) number = __builtin_bswap64(number);
    return number;
  }
};

/// As an assignment, which is slower: it allows for bytes that overlap. REQUIRES: `bytes` are not
/// a part of `target`.
inline void overwrite(Bytes& target, BytesView bytes) {
  if (target.size() != bytes.size()) {
    target.clear();
    target.append(bytes);
  } else if (!bytes.empty()) {
    std::memcpy(target.data(), bytes.data(), bytes.size());
  }
}

/// Empties the bytes, and gives their memory back. An assignment would keep it.
inline void release(Bytes& bytes) {
  std::destroy_at(&bytes);
  std::construct_at(&bytes);
}

/// A short, printable form for messages: printable UTF-8 unchanged, other bytes as \xNN. Longer
/// input is cut at `count_max` bytes and ends in "...".
std::string printable(BytesView bytes, std::size_t count_max = 64);

}  // namespace dynakv
