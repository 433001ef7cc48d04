// The JsonParser of indexes, on RapidJSON's SAX reader.
//
// It accepts what Python's `json` does: NaN and the infinities, a byte order mark, half of a
// surrogate pair, and numbers of any size. It does not check that strings are UTF-8.
#pragma once

#include "dynakv/base/json_events.h"

namespace dynakv {

/// A lone high surrogate becomes U+FFFD, and a number beyond the range of a double becomes NaN.
bool parse_json(BytesView text, JsonEvents& events);

}  // namespace dynakv
