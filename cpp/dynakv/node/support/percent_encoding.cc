#include "dynakv/node/support/percent_encoding.h"

#include <charconv>
#include <cstdint>

#include "dynakv/base/text.h"

namespace dynakv {

std::optional<Bytes> without_percents(BytesView text) {
  Bytes bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      bytes.push_back(text[at]);
      continue;
    }
    const BytesView digits = text.substr(at + 1, 2);
    std::uint8_t byte = 0;
    const char* const end = digits.data() + digits.size();
    const auto parsed = std::from_chars(digits.data(), end, byte, 16);
    if (digits.size() != 2 || parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
    bytes.push_back(static_cast<char>(byte));
    at += 2;
  }
  return bytes;
}

std::string with_percents(BytesView bytes) {
  std::string text;
  for (const char c : bytes) {
    const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    if (is_letter || BytesView("0123456789-._~").find(c) != BytesView::npos) {
      text += c;
    } else {
      text += '%' + to_upper_hex({&c, 1});
    }
  }
  return text;
}

}  // namespace dynakv
