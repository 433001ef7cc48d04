// Quotes text for the commands that errors and logs recommend.
#pragma once

#include <string>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// As one word of a POSIX shell.
inline std::string shell_word(BytesView text) {
  constexpr BytesView kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+.,:/@=";
  if (text.find_first_not_of(kPlain) == BytesView::npos) return std::string(text);
  std::string word = "'";
  for (const char each : text) word += each == '\'' ? R"('\'')" : std::string(1, each);
  return word + "'";
}

}  // namespace dynakv
