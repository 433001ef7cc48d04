#include "dynakv/domain/strong/recount_step.h"

namespace dynakv::strong {

void write_recount_step(const RecountStep& step, ByteWriter& out) {
  out.fixed(static_cast<std::uint8_t>(step.action));
  out.string(step.key);
  out.string(step.id);
  out.string(step.cursor);
  out.fixed(static_cast<std::uint64_t>(step.change));
}

RecountStep read_recount_step(ByteReader& in) {
  RecountStep step{static_cast<RecountAction>(in.fixed<std::uint8_t>()), Bytes(in.string()),
                   Bytes(in.string()), Bytes(in.string()),
                   static_cast<std::int64_t>(in.fixed<std::uint64_t>())};
  if (step.action > RecountAction::discard) in.refuse();
  return step;
}

Bytes encode_recount_result(const RecountResult& result) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.varint(result.snapshot);
  out.varint(result.recorded_keys);
  out.varint(result.found_keys);
  out.varint(result.miscounts.size());
  for (const Miscount& each : result.miscounts) {
    out.string(each.key);
    out.string(each.id);
    out.fixed(static_cast<std::uint8_t>(each.type));
    out.varint(each.recorded);
    out.varint(each.found);
    out.varint(each.unindexed);
  }
  for (const std::vector<Bytes>* ids : {&result.stored_ids, &result.used_ids}) {
    out.varint(ids->size());
    for (const Bytes& id : *ids) out.string(id);
  }
  out.string(result.next);
  return bytes;
}

Result<RecountResult> decode_recount_result(BytesView bytes) {
  ByteReader in(bytes);
  RecountResult result{in.varint(), in.varint(), in.varint()};
  for (std::size_t left = in.count(2); left > 0; --left) {
    result.miscounts.push_back({Bytes(in.string()), Bytes(in.string()),
                                static_cast<DataType>(in.fixed<std::uint8_t>()), in.varint(),
                                in.varint(), in.varint()});
  }
  for (std::vector<Bytes>* ids : {&result.stored_ids, &result.used_ids}) {
    for (std::size_t left = in.count(1); left > 0; --left) ids->emplace_back(in.string());
  }
  result.next = in.string();
  if (!in.finished()) return fail(ErrorCode::protocol, "the result of a recount is malformed");
  return result;
}

}  // namespace dynakv::strong
