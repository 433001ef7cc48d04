// The definition of an index, which is also its name: `customer,placed:time`.
//
//   index := field ("," field)*
//   field := step ("." step)* (":time" | ":decimal")?
//   step  := name ("|" name)*
//
// A backslash escapes punctuation. Spaces around a name are ignored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"

namespace dynakv {

inline constexpr std::size_t kIndexNameBytesMax = 255;
inline constexpr std::size_t kIndexFieldsMax = 4;
inline constexpr std::size_t kFieldStepsMax = 8;

/// How the strings of a field are read.
enum class FieldCast : std::uint8_t { none, time, decimal };

struct IndexField {
  /// The names that each step accepts.
  std::vector<std::vector<Bytes>> path;
  FieldCast cast = FieldCast::none;
  /// Its part of the index's name.
  Bytes text;
};

struct IndexDefinition {
  /// Without needless spaces and backslashes.
  Bytes name;
  std::vector<IndexField> fields;
};

/// Errors: invalid_argument.
Result<IndexDefinition> parse_index(BytesView text);

}  // namespace dynakv
