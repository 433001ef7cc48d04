#include "dynakv/base/bytes.h"

namespace dynakv {
namespace {

constexpr char kHexDigits[] = "0123456789abcdef";

/// The length of the UTF-8 character at the start of `bytes`. It is 0 if that is malformed, a
/// backslash, a control character, a line separator or a bidirectional override.
std::size_t printable_length(BytesView bytes) {
  const auto first = static_cast<unsigned char>(bytes.front());
  if (first < 0x80) return first >= 0x20 && first < 0x7f && first != '\\' ? 1 : 0;
  const std::size_t length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (first < 0xc2 || first > 0xf4 || bytes.size() < length) return 0;
  char32_t code = first & (0x7fu >> length);
  for (const char next : bytes.substr(1, length - 1)) {
    if ((next & 0xc0) != 0x80) return 0;
    code = code << 6 | (next & 0x3f);
  }
  const char32_t least = length == 2 ? 0xa0 : length == 3 ? 0x800 : 0x10000;
  const bool is_unsafe = (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069) ||
                         (code >= 0xd800 && code <= 0xdfff);
  return code < least || code > 0x10ffff || is_unsafe ? 0 : length;
}

}  // namespace

std::string printable(BytesView bytes, std::size_t count_max) {
  std::string text;
  for (BytesView rest = bytes.substr(0, count_max); !rest.empty();) {
    if (const std::size_t length = printable_length(rest); length > 0) {
      text += rest.substr(0, length);
      rest.remove_prefix(length);
    } else {
      const auto byte = static_cast<unsigned char>(rest.front());
      rest.remove_prefix(1);
      text += "\\x";
      text.push_back(kHexDigits[byte >> 4]);
      text.push_back(kHexDigits[byte & 0xf]);
    }
  }
  if (bytes.size() > count_max) text += "...";
  return text;
}

}  // namespace dynakv
