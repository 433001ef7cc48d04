// Interprets the arguments of commands, with Redis's error texts, which clients match on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>

#include "dynakv/base/bytes.h"
#include "dynakv/base/short_list.h"
#include "dynakv/base/time.h"

namespace dynakv::resp {

/// An error reply. Its text begins with the error's code.
class CommandError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

inline constexpr const char* kSyntaxError = "ERR syntax error";
inline constexpr const char* kNotAnInteger = "ERR value is not an integer or out of range";
inline constexpr const char* kNotAFloat = "ERR value is not a valid float";
inline constexpr const char* kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";

using ArgumentViews = ShortList<BytesView>;
inline ArgumentViews views_of(std::span<const Bytes> arguments) {
  return {arguments.begin(), arguments.end()};
}

CommandError arity_error(BytesView command);

std::string lower_case(BytesView text);
/// Whether the argument is this keyword, which is in lower case.
bool is_keyword(BytesView argument, BytesView keyword);

std::int64_t integer_argument(BytesView argument, const char* error = kNotAnInteger);
/// The count of SRANDMEMBER and HRANDFIELD, which is negative if repeats are allowed.
std::int64_t sample_count_argument(BytesView argument);
/// Throws if the pattern is so long that matching it could stall the node.
BytesView pattern_argument(BytesView argument);

struct ScanFilter {
  BytesView pattern = "*";
  /// As TYPE replies; empty for all.
  BytesView type;
  std::size_t count = 10;
};

/// The options of SCAN and its relatives. The result refers to them.
ScanFilter filter_argument(std::span<const BytesView> options, bool allows_type);
std::uint64_t cursor_argument(BytesView argument);

std::optional<long double> parse_float(BytesView text);
/// The sum as Redis stores it. Throws if it is not finite.
Bytes float_sum(long double value, long double increment);

struct TimeUnit {
  bool is_seconds = true;
  bool is_absolute = false;
};
/// The Unix time in milliseconds that a number means. Throws if it overflows.
std::int64_t deadline_of(std::int64_t number, TimeUnit unit, WallTime now, BytesView command);
/// The same for the options of SET and its relatives, which must be positive. The result is a valid
/// expiry.
std::int64_t positive_deadline(BytesView argument, TimeUnit unit, WallTime now, BytesView command);
/// The nearest expiry that can be stored.
std::int64_t storable_deadline(std::int64_t deadline_ms);

}  // namespace dynakv::resp
