// Percent-encoding of bytes in URLs (RFC 3986).
#pragma once

#include <optional>
#include <string>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// Nothing if a percent sign is not followed by two hexadecimal digits.
std::optional<Bytes> without_percents(BytesView text);
/// Encodes all but the unreserved characters.
std::string with_percents(BytesView bytes);

}  // namespace dynakv
