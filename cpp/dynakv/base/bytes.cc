#include "dynakv/base/bytes.h"

#include "dynakv/base/text.h"

namespace dynakv {
namespace {

/// False for a backslash, a control character, a line separator and a bidirectional override.
bool is_printable(char32_t code) {
  if (code < 0xa0) return code >= 0x20 && code < 0x7f && code != '\\';
  return (code < 0x2028 || code > 0x202e) && (code < 0x2066 || code > 0x2069);
}

}  // namespace

std::string printable(BytesView bytes, std::size_t count_max) {
  std::string text;
  for (BytesView rest = bytes.substr(0, count_max); !rest.empty();) {
    BytesView after = rest;
    if (const auto code = take_character(after); code && is_printable(*code)) {
      text += rest.substr(0, rest.size() - after.size());
      rest = after;
    } else {
      text += "\\x" + to_hex(rest.substr(0, 1));
      rest.remove_prefix(1);
    }
  }
  if (bytes.size() > count_max) text += "...";
  return text;
}

}  // namespace dynakv
