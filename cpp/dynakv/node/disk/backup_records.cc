#include "dynakv/node/disk/backup_records.h"

#include <algorithm>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv {

bool has_visible_value(const Object& object, WallTime wall) {
  if (traits_of(object.kind()).has_entries) {
    const EntryTable entries(object);
    return entries.type() != DataType::none && !entries.is_expired(wall);
  }
  return std::any_of(object.siblings().begin(), object.siblings().end(),
                     [wall](const Sibling& each) { return is_visible(each, wall); });
}

void append_backup_record(const BackupRecord& record, Bytes& chunk) {
  ByteWriter out(chunk);
  out.string(record.bucket);
  out.string(record.key);
  out.string(record.object);
}

Result<BackupRecord> read_backup_record(ByteReader& chunk) {
  const BackupRecord record{chunk.string(), chunk.string(), chunk.string()};
  if (!chunk.ok() || !validate_key(record.bucket, record.key)) {
    return fail(ErrorCode::corruption, "a record is malformed");
  }
  if (const auto outline = decode_outline(record.object); !outline) return fail(outline.error());
  return record;
}

Result<std::optional<Bytes>> join_replicas(ObjectKind kind, std::span<const BytesView> replicas,
                                           WallTime wall) {
  Object joined(kind);
  for (const BytesView encoded : replicas) {
    const auto replica = decode_object(encoded);
    if (!replica) return fail(replica.error());
    join_as(kind, joined, *replica);
  }
  if (!has_visible_value(joined, wall)) return std::optional<Bytes>();
  return std::optional<Bytes>(encode_object(joined));
}

}  // namespace dynakv
