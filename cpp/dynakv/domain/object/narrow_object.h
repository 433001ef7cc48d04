// Reads one member or field of a large `crdt` object without decoding the others.
#pragma once

#include <optional>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

/// An object with the same type, expiry and cell of this name. It has the entries of that name, the
/// marks and deadlines, and the newest data entry, which decides the type and what has lapsed.
/// Nothing if the object is malformed or of another kind, or has values from another kind.
std::optional<Object> decode_narrowed(BytesView encoded, BytesView name);

}  // namespace dynakv
