#include "bench/load_keys.h"

#include <algorithm>
#include <cstring>

namespace dynakv::bench {
namespace {

/// A bijection.
std::uint64_t mix64(std::uint64_t value) {
  value ^= value >> 30U;
  value *= 0xbf58476d1ce4e5b9U;
  value ^= value >> 27U;
  value *= 0x94d049bb133111ebU;
  return value ^ (value >> 31U);
}

}  // namespace

std::array<char, kKeyBytes> key_bytes(std::uint64_t number) {
  constexpr char kDigits[] = "0123456789abcdef";
  // Neighbours in number, such as the hot ones, are no neighbours in the store.
  std::uint64_t rest = mix64(number);
  std::array<char, kKeyBytes> key;
  for (char& digit : key) {
    digit = kDigits[rest & 15U];
    rest >>= 4U;
  }
  return key;
}

void fill_value(std::uint64_t number, std::string* value) {
  const std::size_t named = std::min(value->size(), sizeof(number));
  std::memcpy(value->data(), &number, named);
}

bool is_value_of(std::uint64_t number, std::string_view value) {
  return std::memcmp(value.data(), &number, std::min(value.size(), sizeof(number))) == 0;
}

}  // namespace dynakv::bench
