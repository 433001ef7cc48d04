// Contexts and objects in format 1, which release 8691680 stored and gave to applications.
//
// It differs from the current format (object_format.h) in the version byte, and in listing each
// isolated event instead of runs of events:
//
//   object  := version:u8(1) kind:u8 context count:varint sibling*
//   context := count:varint dot*          the version vector
//              count:varint dot*          the isolated events, in order
//
// Replicas compare objects by their bytes, so a node never serves format 1: it converts its whole
// store first (protocol/identity/v1_migration.h).
#pragma once

#include "dynakv/base/byte_io.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/context.h"

namespace dynakv {

/// Marks the reader bad when the context is not in canonical form.
Context decode_v1_context(ByteReader& in);

/// Looks only at the version byte.
bool is_v1_object(BytesView bytes);

/// The same object in the current format. REQUIRES: is_v1_object(). Errors: corruption.
Result<Bytes> upgrade_v1_object(BytesView bytes);

}  // namespace dynakv
