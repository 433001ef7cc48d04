// Finds the terms of several fields in one pass over a JSON value.
//
// An array on a field's path stands for its elements, and an array in an array is skipped. All
// names that a step accepts count. A name that is repeated replaces its earlier value.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "dynakv/base/json_events.h"
#include "dynakv/domain/index/index_definition.h"

namespace dynakv {

inline constexpr std::size_t kFieldsAtOnceMax = 32;

/// In the order of the value, repeats included.
using FieldTerms = std::vector<Bytes>;

/// The first `count_max` terms of each field. A value that is no JSON object has none.
/// REQUIRES: at most kFieldsAtOnceMax fields.
std::vector<FieldTerms> terms_in(JsonParser parse, BytesView value,
                                 std::span<const IndexField> fields, std::size_t count_max);

}  // namespace dynakv
