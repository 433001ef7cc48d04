#include "dynakv/domain/strong/head.h"

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/strong/record.h"

namespace dynakv::strong {
namespace {

tl::unexpected<Error> malformed_head() {
  return fail(ErrorCode::corruption, "the head of a partition is malformed");
}

Head read_up_to_receipts(ByteReader& in) {
  Head head;
  in.fixed<std::uint8_t>();  // is_final follows from the rest
  head.base = in.varint();
  head.effects_id = in.varint();
  head.item_count = in.varint();
  head.keys = {in.varint(), in.varint(), Bytes(in.string()), in.varint(), in.varint()};
  head.lock.token = in.varint();
  if (head.lock.token != 0) {
    head.lock.holder = in.fixed<std::uint64_t>();
    head.lock.expires_at_ms = static_cast<std::int64_t>(in.fixed<std::uint64_t>());
  }
  return head;
}

}  // namespace

Bytes encode_head(const Head& head) {
  constexpr std::size_t kFixedBytesMax = 96;
  const bool is_settled = head.effects_id == 0 && head.lock.token == 0 && head.receipts.empty() &&
                          !head.keys.has_garbage();
  Bytes bytes;
  if (is_settled && head.base == 0) return bytes;
  bytes.reserve(kFixedBytesMax + head.receipts.bytes() * 2 + head.effects.size());
  ByteWriter out(bytes);
  out.fixed(static_cast<std::uint8_t>(is_settled && head.item_count > 0));
  out.varint(head.base);
  out.varint(head.effects_id);
  out.varint(head.item_count);
  out.varint(head.keys.count);
  out.varint(head.keys.flushed_at);
  out.string(head.keys.sweep_from);
  out.varint(head.keys.garbage_first);
  out.varint(head.keys.garbage_end);
  out.varint(head.lock.token);
  if (head.lock.token != 0) {
    out.fixed(head.lock.holder);
    out.fixed(static_cast<std::uint64_t>(head.lock.expires_at_ms));
  }
  head.receipts.encode(out);
  out.raw(head.effects);
  return bytes;
}

Result<Head> decode_head(BytesView bytes) {
  if (bytes.empty()) return {};
  ByteReader in(bytes);
  Head head = read_up_to_receipts(in);
  head.receipts = Receipts::decode(in);
  head.effects = in.raw(in.left());
  if (!in.ok()) return malformed_head();
  return head;
}

Result<HeadView> view_head(BytesView record) {
  HeadView view;
  if (record.empty()) return view;
  SiblingView last;
  const auto object = decode_last_sibling(record, last);
  if (!object || object->kind != ObjectKind::strong) return malformed_head();
  view.stamp = stamp_in(object->context);
  if (last.dot.actor != kStampActor || last.value.size() <= 1) return view;
  view.head = last.value.substr(1);  // after the entry's tag
  ByteReader in(view.head);
  const Head head = read_up_to_receipts(in);
  Receipts::skip(in);
  view.effects = {head.base, head.effects_id, head.item_count, in.raw(in.left())};
  if (!in.ok()) return malformed_head();
  return view;
}

std::vector<Bytes> effect_names(BytesView record) {
  std::vector<Bytes> names;
  ByteReader in(view_head(record).value_or(HeadView{}).effects.encoded);
  for (; in.ok() && !in.at_end(); in.string()) names.emplace_back(in.string());
  return names;
}

}  // namespace dynakv::strong
