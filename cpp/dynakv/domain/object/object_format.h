// The byte form of contexts and objects. Disks, replica messages and digests share it, so that an
// object is encoded once for all of them. Equal objects have equal bytes (I6).
//
//   object  := version:u8(2) kind:u8 context count:varint sibling*
//   context := count:varint dot*          the version vector, in order of the actors
//              count:varint run*          the isolated runs, in order
//   dot     := actor:u64 counter:varint
//   run     := dot more:varint            the first event, and how many follow it
//   sibling := dot flags:u8 written_at:u64 [expires_at_ms:u64] write_id:u64
//              label:string value:string                                    label: field_stamps.h
//   flags   := 1 deleted | 2 expires_at_ms is there
//   string  := length:varint byte*
//
// A count says how many dots, runs or siblings follow it. Numbers of fixed width are little-endian.
//
// Decoding is total and strict: a wrong order, a number longer than needed, an unknown flag or a
// byte too many is refused, never repaired.
#pragma once

#include <optional>

#include "dynakv/base/buffered_writer.h"
#include "dynakv/base/byte_io.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

void encode_context(const Context& context, BufferedWriter& out);
void encode_context(const Context& context, ByteWriter& out);
/// Marks the reader bad when the context is not in canonical form.
Context decode_context(ByteReader& in);
/// The same without a move. REQUIRES: `context` is empty.
void decode_context(ByteReader& in, Context& context);

Bytes encode_object(const Object& object);
/// The same from parts, followed by `last` unless that is null. REQUIRES: they form a valid object.
Bytes encode_object(ObjectKind kind, const Context& context, const std::vector<Sibling>& siblings,
                    const Sibling* last);
/// Errors: corruption.
Result<Object> decode_object(BytesView bytes);

/// The digest of an encoded object; zero for a key that was never written (empty bytes).
inline Hash128 digest_of_object(BytesView encoded) {
  return encoded.empty() ? Hash128{} : hash128(encoded);
}

/// What an encoded object begins with: enough to compare it with others.
struct ObjectHead {
  ObjectKind kind = ObjectKind::siblings;
  Context context;
};
/// Does not look at the siblings. Errors: corruption.
Result<ObjectHead> decode_object_head(BytesView bytes);

/// An encoded object of the kind `siblings` with only its context. Other input is returned as it
/// is.
Bytes without_values(BytesView encoded);

/// What bucket statistics need to know of a stored object.
struct ObjectShape {
  /// Of the encoding; 0 for an absent object.
  std::uint32_t bytes = 0;
  bool has_value = false;
  /// It has values of more than one write.
  bool has_siblings = false;

  bool operator==(const ObjectShape&) const = default;
};
/// Allocates nothing and does not validate. A malformed object counts as one value.
ObjectShape shape_of(BytesView encoded);

/// A sibling whose strings are somebody else's.
struct SiblingView {
  Dot dot;
  bool deleted = false;
  HybridTime written_at;
  std::int64_t expires_at_ms = 0;
  std::uint64_t write_id = 0;
  BytesView content_type;
  BytesView value;
};

/// Decodes an object without its values. It refuses what decode_object() refuses. Unless it is
/// null, `last` receives the last sibling, if there is any.
Result<ObjectOutline> decode_outline(BytesView bytes, SiblingView* last = nullptr);

/// The siblings whose dots the context does not cover. REQUIRES: the object is well formed.
ShortList<SiblingView> siblings_unseen_by(const Context& seen, BytesView object);

/// Reads an object's last sibling, if it has any, and does not validate the others' dots.
/// Errors: corruption.
Result<ObjectHead> decode_last_sibling(BytesView bytes, SiblingView& last);

/// An object of the kind `siblings` with one value at the most, as nearly all are. It is read and
/// written without a copy of that value.
struct SimpleObject {
  /// Objects of all other kinds take the general paths.
  static constexpr ObjectKind kKind = ObjectKind::siblings;

  Context context;
  std::optional<SiblingView> sibling;

  ObjectOutline outline() const;
};
/// Empty bytes are an absent object. False for any other object than a simple one, and for what
/// decode_object() refuses. REQUIRES: `object` is as new.
[[nodiscard]] bool decode_simple_object(BytesView bytes, SimpleObject& object);
Bytes encode_object(const SimpleObject& object);

}  // namespace dynakv
