#include "dynakv/protocol/storage/pending_clears.h"

#include "dynakv/base/byte_io.h"

namespace dynakv {

Bytes encode_pending_clear(const PendingClear& clear) {
  Bytes record;
  ByteWriter out(record);
  out.fixed(to_number(clear.version));
  out.string(bits_of(clear.hidden));
  out.string(bits_of(clear.damaged));
  return record;
}

Status add_pending_clear(const ScanLimit::Record& record, PendingClears& clears) {
  PendingClear& clear = clears[record.first.substr(kClearingPrefix.size())];
  ByteReader in(record.second);
  clear.version = static_cast<LayoutVersion>(in.fixed<std::uint64_t>());
  clear.hidden = read_slot_bits(in);
  clear.damaged = read_slot_bits(in);
  clear.scheduled = clear.hidden;
  if (in.finished()) return {};
  return fail(ErrorCode::corruption, "the record of a cleared bucket is malformed");
}

std::optional<ObjectKeyParts> parse_stored_key(Space space, BytesView store_key) {
  if (space == Space::objects) return parse_object_key(store_key);
  if (space != Space::hints || store_key.size() < sizeof(NodeId)) return std::nullopt;
  return parse_object_key(store_key.substr(sizeof(NodeId)));
}

Bytes kept_prefix(BytesView bucket, Slot slot) {
  return Bytes(kKeptPrefix) + prefix_of_bucket(bucket, slot);
}

Bytes kept_key(const ObjectKeyParts& parts, Space space, BytesView store_key) {
  return kept_prefix(parts.bucket, parts.slot) + static_cast<char>(space) + Bytes(store_key);
}

Bytes kept_value(LayoutVersion version) {
  Bytes value;
  ByteWriter(value).fixed(to_number(version));
  return value;
}

}  // namespace dynakv
