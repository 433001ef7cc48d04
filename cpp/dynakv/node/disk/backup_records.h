// The records in a chunk of a cluster backup (docs/reference/formats.md). This is a stored format.
//
//   record := bucket:string key:string object:string
//
// Strings and objects are encoded as in domain/object/object_format.h.
#pragma once

#include <optional>
#include <span>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

/// A view into a chunk.
struct BackupRecord {
  BytesView bucket;
  BytesView key;
  BytesView object;
};

/// A backup holds only such objects.
bool has_visible_value(const Object& object, WallTime wall);

void append_backup_record(const BackupRecord& record, Bytes& chunk);

/// Errors: corruption.
Result<BackupRecord> read_backup_record(ByteReader& chunk);

/// Joins the encoded replicas of one key in a bucket of `kind`. Returns nothing if the result has
/// no value at `wall`. Errors: corruption.
Result<std::optional<Bytes>> join_replicas(ObjectKind kind, std::span<const BytesView> replicas,
                                           WallTime wall);

}  // namespace dynakv
