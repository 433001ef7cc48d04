// Terms: JSON scalars as bytes that sort as the scalars do. They are a stored format. No term has a
// zero byte or is the beginning of another, so several can be joined.
//
//   term     := 0x02                            absent, in a later field
//             | 0x10 | 0x20 | 0x21              null, false, true
//             | 0x30 ~exponent ~digit+ 0x7f     a negative number; ~ reverses the order
//             | 0x31                            zero
//             | 0x32 exponent digit+ 0x01       0.digits * 10^exponent; no 0 at either end
//             | 0x40 digit{12} digit* 0x01      seconds since the year -1, and their fraction
//             | 0x50 byte* 0x01                 a string; b below 3 is written as 0x02, b + 2
//   exponent := 3 bytes of 7 bits, each + 1     biased by 2^20
#pragma once

#include <optional>
#include <utility>

#include "dynakv/base/json_events.h"
#include "dynakv/domain/index/index_definition.h"

namespace dynakv {

inline constexpr BytesView kAbsentTerm = "\x02";

/// Nothing for NaN, the infinities, and exponents beyond a million.
std::optional<Bytes> term_of(const JsonScalar& scalar, FieldCast cast);

bool is_string_term(BytesView term);
/// What the terms of all strings with this prefix begin with.
Bytes prefix_of_strings(BytesView prefix);
/// The terms of this term's type lie from the first up to the second.
std::pair<Bytes, Bytes> bounds_of_type(BytesView term);

}  // namespace dynakv
