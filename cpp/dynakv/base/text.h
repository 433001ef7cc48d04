// Bytes as text: hexadecimal digits, and the characters of UTF-8.
#pragma once

#include <optional>
#include <string>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// Two digits for each byte.
std::string to_hex(BytesView bytes);
std::string to_upper_hex(BytesView bytes);

/// Removes the first character and returns it. Nothing, and no change, if that is not valid UTF-8.
std::optional<char32_t> take_character(BytesView& bytes);
bool is_utf8(BytesView bytes);

}  // namespace dynakv
