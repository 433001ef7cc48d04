// Strings in JSON, for the pages of the HTTP port and the log.
#pragma once

#include <string>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// The text with its quotes. Names may hold any bytes: those that are not printable ASCII are shown
/// as \xNN.
std::string json_text(BytesView text);

}  // namespace dynakv
