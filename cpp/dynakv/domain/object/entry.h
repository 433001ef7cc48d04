// The entries of an object in a `crdt` bucket (docs/internals/data-types.md).
//
// Each sibling holds one entry in its value. Entries never change: an operation erases some and
// adds others, so the join of siblings is also the join of counters, sets and maps.
//
// Totals have 128 bits, because one actor's share can exceed 64 bits while the counter does not. A
// restore or an import writes a counter as a value and a subtotal of zero, so that two concurrent
// ones do not add up.
//
//   entry    := tag:u8 [field:string] body      a field follows if bit 7 of the tag is set
//   value    := byte*                           tag 0
//   member   := byte*                           tag 1
//   subtotal := run total                       tag 2
//   mark     := run seen:varint total           tag 3
//   deadline := unix_ms:u64                     tag 4; 0 = never
//   head     := byte*                           tag 5; domain/strong/head.h
//   stub     :=                                 tag 6
//   run      := actor:u64 counter:varint
//   total    := low:u64 high:u64                two's complement
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/object/dot.h"

namespace dynakv {

/// Wider than a counter, because one actor's share may exceed 64 bits while the sum does not.
using Total = __int128;

/// The values are stored.
enum class EntryKind : std::uint8_t {
  value = 0,
  member = 1,
  /// The sum of a run: consecutive increments of one counter by one actor.
  subtotal = 2,
  /// The part of a run that a reset removed. It applies if the run continued concurrently.
  mark = 3,
  deadline = 4,
  /// Only in a `strong` object.
  head = 5,
  /// What remains of an expired value or member, under the same dot (expired_values.h).
  stub = 6,
};

/// A scalar is a plain value, a counter, or both: increments add to a value that is an integer.
/// No entry is of a list, a sorted set or a stream; those are containers
/// (domain/strong/container_header.h). The values are stored.
enum class DataType : std::uint8_t { none, scalar, set, map, list, sorted_set, stream };

/// Refers to bytes that it does not own.
struct Entry {
  EntryKind kind = EntryKind::value;
  /// The type that the entry belongs to; none for marks, deadlines and stubs.
  DataType type = DataType::none;
  /// A set's member or a map's field.
  BytesView name;
  BytesView value;
  /// Of subtotals and marks: the dot of the run's first increment.
  Dot run;
  /// Of a mark: the dot counter of the subtotal that the reset saw.
  std::uint64_t seen = 0;
  Total total = 0;
  std::int64_t deadline_ms = 0;
};

Bytes encode_entry(const Entry& entry);
/// Nothing if the bytes are malformed.
std::optional<Entry> decode_entry(BytesView bytes);

inline bool is_stub(BytesView encoded) {
  return encoded.starts_with(static_cast<char>(EntryKind::stub));
}

/// For diagnostics, such as "member sea".
std::string to_string(const Entry& entry);

/// Nothing unless the text is a 64-bit integer in its shortest decimal form.
std::optional<std::int64_t> parse_integer(BytesView text);
/// The nearest 64-bit integer.
std::int64_t saturated(Total total);

}  // namespace dynakv
