#include "dynakv/domain/object/object_format.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/narrow_object.h"
#include "dynakv/domain/object/object_kinds.h"

// Each put reads objects five times, field by field. The functions that it calls for that are
// flattened, so that the reader stays in registers.

namespace dynakv {
namespace {

constexpr std::uint8_t kObjectFormat = 2;
constexpr std::uint8_t kFlagDeleted = 1;
constexpr std::uint8_t kFlagExpires = 2;
constexpr std::size_t kDotBytesMin = 9;       // actor, one byte of counter
constexpr std::size_t kRunBytesMin = 10;      // dot, how many more
constexpr std::size_t kSiblingBytesMin = 28;  // dot, flags, written_at, write_id, two empty strings

template <typename Writer>
void write_dot(const Dot& dot, Writer& out) {
  out.fixed(to_number(dot.actor));
  out.varint(dot.counter);
}

Dot decode_dot(ByteReader& in) {
  const auto actor = static_cast<ActorId>(in.fixed<std::uint64_t>());
  const std::uint64_t counter = in.varint();
  if (counter == 0) in.refuse();
  return {actor, counter};
}

SiblingView read_sibling(ByteReader& in) {
  SiblingView sibling;
  sibling.dot = decode_dot(in);
  const auto flags = in.fixed<std::uint8_t>();
  if (flags > (kFlagDeleted | kFlagExpires)) in.refuse();
  sibling.deleted = (flags & kFlagDeleted) != 0;
  sibling.written_at.packed = in.fixed<std::uint64_t>();
  if ((flags & kFlagExpires) != 0) {
    sibling.expires_at_ms = static_cast<std::int64_t>(in.fixed<std::uint64_t>());
    if (sibling.expires_at_ms == 0) in.refuse();
  }
  sibling.write_id = in.fixed<std::uint64_t>();
  sibling.content_type = in.string();
  sibling.value = in.string();
  return sibling;
}

[[gnu::noinline]] tl::unexpected<Error> malformed() {
  return fail(ErrorCode::corruption, "the encoded object is malformed");
}

template <typename Writer>
void write_context(const Context& context, Writer& out) {
  out.varint(context.vector().entries().size());
  for (const Dot& dot : context.vector().entries()) write_dot(dot, out);
  out.varint(context.isolated().size());
  for (const DotRun& run : context.isolated()) {
    write_dot({run.actor, run.first}, out);
    out.varint(run.last - run.first);
  }
}

void write_sibling(const SiblingView& sibling, BufferedWriter& out) {
  write_dot(sibling.dot, out);
  const bool expires = sibling.expires_at_ms != 0;
  out.fixed(static_cast<std::uint8_t>((sibling.deleted ? kFlagDeleted : 0) |
                                      (expires ? kFlagExpires : 0)));
  out.fixed(sibling.written_at.packed);
  if (expires) out.fixed(static_cast<std::uint64_t>(sibling.expires_at_ms));
  out.fixed(sibling.write_id);
  out.string(sibling.content_type);
  out.string(sibling.value);
}

void write_head(ObjectKind kind, const Context& context, BufferedWriter& out) {
  out.fixed(kObjectFormat);
  out.fixed(static_cast<std::uint8_t>(kind));
  write_context(context, out);
}

/// About what they take, so that most objects are written into one block of memory.
std::size_t room_for_head(const Context& context) {
  return 64 + 18 * context.vector().entries().size();
}
std::size_t room_for_sibling(BytesView value) { return 64 + value.size(); }

/// Returns the reader behind them. To hand it over by value lets the caller's stay in registers.
[[gnu::noinline]] ByteReader read_runs(ByteReader in, std::size_t count, Context& context) {
  Dot last;
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    const Dot first = decode_dot(in);
    const std::uint64_t more = in.varint();
    if ((i > 0 && first <= last) || first.counter + more < more) in.refuse();
    last = {first.actor, first.counter + more};
    context.add_isolated({first.actor, first.counter, last.counter});
    // Refused at once: work on a malformed context must not grow faster than its length.
    if (context.isolated().size() != i + 1) in.refuse();
  }
  return in;
}

/// Entries are not siblings to a reader, and marks and deadlines alone are a tombstone.
[[gnu::noinline]] bool has_data_entry(ByteReader in, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i) {
    const std::optional<Entry> entry = decode_entry(read_sibling(in).value);
    if (!entry || entry->type != DataType::none) return true;
  }
  return !in.ok();
}

ObjectKind read_head(ByteReader& in, Context& context) {
  if (in.fixed<std::uint8_t>() != kObjectFormat) in.refuse();
  const auto kind = in.fixed<std::uint8_t>();
  if (!is_object_kind(kind)) in.refuse();
  decode_context(in, context);
  return static_cast<ObjectKind>(kind);
}

}  // namespace

void encode_context(const Context& context, BufferedWriter& out) { write_context(context, out); }
void encode_context(const Context& context, ByteWriter& out) { write_context(context, out); }

[[gnu::flatten]] void decode_context(ByteReader& in, Context& context) {
  const std::size_t count = in.count(kDotBytesMin);
  context.reserve(count);
  ActorId previous{};
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    const Dot dot = decode_dot(in);
    if (i > 0 && dot.actor <= previous) in.refuse();
    previous = dot.actor;
    context.advance(dot);
  }
  if (const std::size_t runs = in.count(kRunBytesMin); runs > 0) in = read_runs(in, runs, context);
}

Context decode_context(ByteReader& in) {
  Context context;
  decode_context(in, context);
  return context;
}

[[gnu::flatten]] ObjectShape shape_of(BytesView encoded) {
  if (encoded.empty()) return {};
  ObjectShape shape{.bytes = static_cast<std::uint32_t>(encoded.size())};
  ByteReader in(encoded);
  in.fixed<std::uint8_t>();  // format
  const auto kind = static_cast<ObjectKind>(in.fixed<std::uint8_t>());
  for (std::size_t dots = in.count(kDotBytesMin); dots > 0; --dots) decode_dot(in);
  for (std::size_t runs = in.count(kRunBytesMin); runs > 0; --runs) {
    decode_dot(in);
    in.varint();
  }
  const std::size_t count = in.count(kSiblingBytesMin);
  if (traits_of(kind).has_entries) {
    shape.has_value = has_data_entry(in, count);
  } else if (count == 1) {
    decode_dot(in);
    shape.has_value = (in.fixed<std::uint8_t>() & kFlagDeleted) == 0;
  } else if (count > 1) {
    shape.has_value = true;
    const std::uint64_t write_id = read_sibling(in).write_id;
    for (std::size_t i = 1; i < count && !shape.has_siblings; ++i) {
      shape.has_siblings = write_id == 0 || read_sibling(in).write_id != write_id;
    }
  }
  shape.has_value = shape.has_value || !in.ok();
  return shape;
}

Bytes encode_object(const Object& object) {
  return encode_object(object.kind(), object.context(), object.siblings(), nullptr);
}

Bytes encode_object(ObjectKind kind, const Context& context, const std::vector<Sibling>& siblings,
                    const Sibling* last) {
  std::size_t room = room_for_head(context);
  for (const Sibling& sibling : siblings) room += room_for_sibling(sibling.payload.value);
  if (last != nullptr) room += room_for_sibling(last->payload.value);
  Bytes encoded;
  encoded.reserve(room);
  BufferedWriter out(&encoded);
  write_head(kind, context, out);
  const std::size_t count = siblings.size() + (last != nullptr ? 1 : 0);
  out.varint(count);
  for (std::size_t i = 0; i < count; ++i) {
    const auto& [dot, payload, deleted] = i < siblings.size() ? siblings[i] : *last;
    write_sibling({dot, deleted, payload.written_at, payload.expires_at_ms, payload.write_id,
                   payload.content_type, payload.value},
                  out);
  }
  out.flush();
  return encoded;
}

[[gnu::flatten]] Bytes encode_object(const SimpleObject& object) {
  const auto& [context, sibling] = object;
  Bytes encoded;
  encoded.reserve(room_for_head(context) + (sibling ? room_for_sibling(sibling->value) : 0));
  BufferedWriter out(&encoded);
  write_head(SimpleObject::kKind, context, out);
  out.varint(sibling ? 1 : 0);
  if (sibling) write_sibling(*sibling, out);
  out.flush();
  return encoded;
}

Result<Object> decode_object(BytesView bytes) {
  ByteReader in(bytes);
  Context context;
  const ObjectKind kind = read_head(in, context);
  const std::size_t count = in.count(kSiblingBytesMin);
  std::vector<Sibling> siblings;
  siblings.reserve(count);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    const SiblingView each = read_sibling(in);
    siblings.push_back({each.dot,
                        {Bytes(each.value), Bytes(each.content_type), each.written_at,
                         each.expires_at_ms, each.write_id},
                        each.deleted});
  }
  if (!in.finished()) return malformed();
  auto object = Object::from_parts(kind, std::move(context), std::move(siblings));
  if (!object) return malformed();
  return std::move(*object);
}

[[gnu::flatten]] std::optional<Object> decode_narrowed(BytesView encoded, BytesView name) {
  ByteReader in(encoded);
  Context context;
  const ObjectKind kind = read_head(in, context);
  if (!in.ok() || kind != ObjectKind::crdt) return std::nullopt;
  std::vector<SiblingView> kept;
  std::optional<SiblingView> newest;
  for (std::size_t left = in.count(kSiblingBytesMin); left > 0; --left) {
    const SiblingView each = read_sibling(in);
    const std::optional<Entry> entry = decode_entry(each.value);
    if (!entry || each.expires_at_ms != 0) return std::nullopt;
    if (entry->type == DataType::none || entry->name == name) {
      kept.push_back(each);
    } else if (!newest || each.written_at >= newest->written_at) {
      newest = each;  // of equal times, the later one has the higher dot
    }
  }
  if (!in.finished()) return std::nullopt;
  if (newest) {
    kept.insert(std::ranges::lower_bound(kept, newest->dot, {}, &SiblingView::dot), *newest);
  }
  std::vector<Sibling> siblings;
  siblings.reserve(kept.size());
  for (const SiblingView& each : kept) {
    siblings.push_back(
        {each.dot, {Bytes(each.value), Bytes(each.content_type), each.written_at}, each.deleted});
  }
  return Object::from_parts(kind, std::move(context), std::move(siblings));
}

[[gnu::flatten]] Result<ObjectOutline> decode_outline(BytesView bytes, SiblingView* last) {
  // One object from here to the caller: a move costs a good part of what it does to read it.
  Result<ObjectOutline> result;
  ObjectOutline& outline = *result;
  ByteReader in(bytes);
  outline.kind = read_head(in, outline.context);
  const std::size_t count = in.count(kSiblingBytesMin);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    const SiblingView each = read_sibling(in);
    outline.add(each.dot, each.deleted, each.expires_at_ms);
    if (traits_of(outline.kind).has_entries) {
      outline.add_entry(each.value);
    } else if (has_stamps(each.content_type)) {
      outline.has_stamps = true;
    }
    if (last != nullptr) *last = each;
  }
  if (!in.finished() || !outline.is_well_formed()) result = malformed();
  return result;
}

[[gnu::flatten]] ShortList<SiblingView> siblings_unseen_by(const Context& seen, BytesView object) {
  ShortList<SiblingView> unseen;
  ByteReader in(object);
  Context own;
  read_head(in, own);
  for (std::size_t left = in.count(kSiblingBytesMin); left > 0; --left) {
    const SiblingView each = read_sibling(in);
    if (!seen.covers(each.dot)) unseen.push_back(each);
  }
  return unseen;
}

[[gnu::flatten]] Bytes without_values(BytesView encoded) {
  auto head = decode_object_head(encoded);
  if (!head || head->kind != SimpleObject::kKind) return Bytes(encoded);
  return encode_object(SimpleObject{std::move(head->context), std::nullopt});
}

Result<ObjectHead> decode_object_head(BytesView bytes) {
  Result<ObjectHead> head;
  ByteReader in(bytes);
  head->kind = read_head(in, head->context);
  if (!in.ok()) head = malformed();
  return head;
}

Result<ObjectHead> decode_last_sibling(BytesView bytes, SiblingView& last) {
  Result<ObjectHead> head;
  ByteReader in(bytes);
  head->kind = read_head(in, head->context);
  for (std::size_t left = in.count(kSiblingBytesMin); left > 0; --left) last = read_sibling(in);
  if (!in.finished()) head = malformed();
  return head;
}

[[gnu::flatten]] bool decode_simple_object(BytesView bytes, SimpleObject& object) {
  if (bytes.empty()) return true;
  ByteReader in(bytes);
  if (read_head(in, object.context) != SimpleObject::kKind) return false;
  const std::uint64_t count = in.varint();
  if (count != 1) return count == 0 && in.finished();
  const SiblingView& sibling = object.sibling.emplace(read_sibling(in));
  return in.finished() && !sibling.deleted && object.context.covers(sibling.dot);
}

ObjectOutline SimpleObject::outline() const {
  ObjectOutline outline(SimpleObject::kKind, context);
  if (sibling) {
    outline.add(sibling->dot, sibling->deleted, sibling->expires_at_ms);
    outline.has_stamps = has_stamps(sibling->content_type);
  }
  return outline;
}

}  // namespace dynakv
