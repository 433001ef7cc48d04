#include "dynakv/base/text.h"

#include <iterator>
#include <boost/algorithm/hex.hpp>
#include <boost/nowide/utf/utf.hpp>

namespace dynakv {

std::string to_hex(BytesView bytes) {
  std::string text;
  boost::algorithm::hex_lower(bytes.begin(), bytes.end(), std::back_inserter(text));
  return text;
}

std::string to_upper_hex(BytesView bytes) {
  std::string text;
  boost::algorithm::hex(bytes.begin(), bytes.end(), std::back_inserter(text));
  return text;
}

std::optional<char32_t> take_character(BytesView& bytes) {
  namespace utf = boost::nowide::utf;
  auto next = bytes.begin();
  const utf::code_point code = utf::utf_traits<char>::decode(next, bytes.end());
  if (code == utf::illegal || code == utf::incomplete) return std::nullopt;
  bytes = BytesView(next, bytes.end());
  return code;
}

bool is_utf8(BytesView bytes) {
  while (take_character(bytes)) {
  }
  return bytes.empty();
}

}  // namespace dynakv
