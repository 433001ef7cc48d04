// The value of a *container*: a key of a single-partition bucket that holds a list, a sorted set,
// a stream, or a set or map of any size.
//
// A container is an ordered map of records. A small one is *packed* into its header. A large one
// has an ID, and its records are items of the partition (partition_name.h), so a change costs the
// same at any size. Deleting or renaming the key touches only the header.
//
// Tombstones are not reaped while a member is down, so a queue must not scan them. A list knows its
// ends, a sorted set keeps bounds on its live scores, and a small container with many erased
// records is copied to a new ID, unless they are more than 16,384.
//
//   header := id:string type:u8 count:varint bytes:varint erased:varint first:u64
//             low:string high:string (name:string value:string)*
#pragma once

#include <cstdint>
#include <optional>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/bytes.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/strong/record.h"

namespace dynakv::strong {

struct ContainerHeader {
  /// Empty if the container is packed. No ID is used twice, or is a prefix of another.
  Bytes id;
  DataType type = DataType::none;
  /// Of the elements; a sorted set has two records for each.
  std::uint64_t count = 0;
  /// Of the names and values of the records.
  std::uint64_t bytes = 0;
  /// Records that were erased under this ID, and may have left tombstones.
  std::uint64_t erased = 0;
  /// Of a list: the position of its first element.
  std::uint64_t first = 0;
  /// Of a sorted set: its index has no record outside [low, high), so scans skip the tombstones
  /// there. A stream has a use of its own for them.
  Bytes low;
  Bytes high;
};

void write_header(const ContainerHeader& header, ByteWriter& out);
/// Leaves the reader at the packed records. Marks it bad if the input is malformed.
ContainerHeader read_header(ByteReader& in);
/// Empty unless the value is a container with an ID.
BytesView container_id(const Value& value);

/// Big-endian, so that names sort like their numbers.
Bytes sortable(std::uint64_t number);
/// REQUIRES: at least 8 bytes.
std::uint64_t from_sortable(BytesView bytes);

}  // namespace dynakv::strong
