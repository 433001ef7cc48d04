// Strings in JSON, for the pages of the HTTP port and the log.
#pragma once

#include <string>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// Names may hold any bytes: those that are not printable ASCII are shown as \xNN.
std::string as_ascii(BytesView text);
/// That, as a JSON string with its quotes.
std::string json_text(BytesView text);

}  // namespace dynakv
