#include "dynakv/node/resp/arguments.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <clocale>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <utility>

#include "dynakv/adapters/system/os.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/protocol/containers/container.h"

namespace dynakv::resp {
namespace {

/// Enough for the largest long double with 17 decimals.
constexpr std::size_t kFloatTextBytesMax = 5120;
constexpr int kFloatDecimals = 17;
constexpr std::size_t kPatternBytesMax = 1024;
/// A reply with more elements than this would exceed its size limit, or stall the node.
constexpr std::int64_t kRepeatCountMax = 1'000'000;
/// The end of the year 9999.
constexpr std::int64_t kLastDeadlineMs = 253'402'300'799'999;

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

CommandError invalid_expiry(BytesView command) {
  return CommandError("ERR invalid expire time in '" + std::string(command) + "' command");
}

}  // namespace

CommandError arity_error(BytesView command) {
  return CommandError("ERR wrong number of arguments for '" + std::string(command) + "' command");
}

CommandError needs_strong_error(const std::string& what) {
  return CommandError("ERR " + what +
                      " needs a strong database; use a database that has not been written to, on "
                      "nodes with --resp-consistency strong (the default)");
}

std::string error_text(const RequestFailed& failed, BytesView group) {
  const auto& [code, message] = failed.error;
  if (failed.in_doubt) return "INDOUBT " + message;
  // Unlike a corrupt replica, this lasts until a recount.
  if (message == strong::missing_elements_error().message) return "ERR " + message;
  switch (code) {
    case ErrorCode::wrong_type:
      return kWrongType;
    case ErrorCode::not_an_integer:
      return group == "hashes" ? "ERR hash value is not an integer" : kNotAnInteger;
    case ErrorCode::overflow:
      return "ERR increment or decrement would overflow";
    case ErrorCode::auth:
      return "NOPERM " + message;
    default:
      return (error_is_retryable(code) ? "TRYAGAIN " : "ERR ") + message;
  }
}

std::string lower_case(BytesView text) {
  std::string lowered(text);
  std::ranges::transform(lowered, lowered.begin(), lower);
  return lowered;
}

bool is_keyword(BytesView argument, BytesView keyword) {
  return std::ranges::equal(argument, keyword, {}, lower);
}

std::int64_t integer_argument(BytesView argument, const char* error) {
  const auto number = parse_integer(argument);
  if (!number) throw CommandError(error);
  return *number;
}

std::size_t count_argument(BytesView argument, std::int64_t min, const char* error) {
  const std::int64_t count = integer_argument(argument, error);
  if (count < min) throw CommandError(error);
  return static_cast<std::size_t>(count);
}

std::int64_t timeout_argument(BytesView argument) {
  const auto seconds = parse_float(argument);
  if (!seconds) throw CommandError("ERR timeout is not a float or out of range");
  const long double ms = std::ceil(*seconds * 1000);
  if (ms < 0) throw CommandError("ERR timeout is negative");
  if (ms >= 0x1p63L) throw CommandError("ERR timeout is out of range");
  return static_cast<std::int64_t>(ms);
}

IndexRange index_range(std::int64_t first, std::int64_t last, std::size_t size) {
  const auto count = static_cast<std::int64_t>(size);
  first = std::max<std::int64_t>(first < 0 ? count + first : first, 0);
  last = std::min(last < 0 ? count + last : last, count - 1);
  if (first > last) return {};
  return {static_cast<std::size_t>(first), static_cast<std::size_t>(last) + 1};
}

std::int64_t sample_count_argument(BytesView argument) {
  const std::int64_t count = integer_argument(argument);
  if (count < -kRepeatCountMax) {
    throw CommandError("ERR value is out of range, must be at least -1000000");
  }
  return count;
}

BytesView pattern_argument(BytesView argument) {
  if (argument.size() > kPatternBytesMax) {
    throw CommandError("ERR the pattern is longer than 1024 bytes");
  }
  return argument;
}

std::uint64_t cursor_argument(BytesView argument) {
  std::uint64_t cursor = 0;
  const char* const end = argument.data() + argument.size();
  const auto parsed = std::from_chars(argument.data(), end, cursor);
  if (parsed.ec != std::errc() || parsed.ptr != end) throw CommandError("ERR invalid cursor");
  return cursor;
}

ScanFilter filter_argument(std::span<const BytesView> options, bool allows_type) {
  ScanFilter filter;
  for (; !options.empty(); options = options.subspan(2)) {
    if (options.size() < 2) throw CommandError(kSyntaxError);
    if (is_keyword(options[0], "match")) {
      filter.pattern = pattern_argument(options[1]);
    } else if (is_keyword(options[0], "type") && allows_type) {
      filter.type = options[1];
    } else if (is_keyword(options[0], "count") && integer_argument(options[1]) > 0) {
      filter.count = static_cast<std::size_t>(integer_argument(options[1]));
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return filter;
}

int database_argument(BytesView argument) {
  const std::int64_t index = integer_argument(argument);
  if (index < 0 || index >= kDatabaseCount) throw CommandError("ERR DB index is out of range");
  return static_cast<int>(index);
}

CopyOptions copy_options(std::span<const BytesView> options) {
  CopyOptions chosen;
  for (std::size_t i = 0; i < options.size(); ++i) {
    if (is_keyword(options[i], "replace")) {
      chosen.replaces = true;
    } else if (is_keyword(options[i], "db") && i + 1 < options.size()) {
      chosen.database = database_argument(options[++i]);
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return chosen;
}

bool are_flush_options(std::span<const BytesView> options) {
  return options.empty() || (options.size() == 1 &&
                             (is_keyword(options[0], "sync") || is_keyword(options[0], "async")));
}

std::size_t script_key_count(BytesView argument, std::size_t rest_count) {
  const std::int64_t count = integer_argument(argument);
  if (count < 0) throw CommandError("ERR Number of keys can't be negative");
  if (std::cmp_greater(count, rest_count)) {
    throw CommandError("ERR Number of keys can't be greater than number of args");
  }
  return static_cast<std::size_t>(count);
}

CommonCount common_count_arguments(std::span<const BytesView> arguments) {
  const std::size_t count = count_argument(arguments[0], 1, "ERR numkeys should be greater than 0");
  if (count >= arguments.size()) {
    throw CommandError("ERR Number of keys can't be greater than number of args");
  }
  CommonCount asked{arguments.subspan(1, count)};
  for (auto rest = arguments.subspan(1 + count); !rest.empty(); rest = rest.subspan(2)) {
    if (rest.size() < 2 || !is_keyword(rest[0], "limit")) throw CommandError(kSyntaxError);
    asked.limit = count_argument(rest[1], 0, "ERR LIMIT can't be negative");
  }
  return asked;
}

std::optional<long double> parse_float(BytesView text) {
  if (text.empty() || text.size() >= kFloatTextBytesMax || text.front() <= ' ') return std::nullopt;
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const long double value = os::strtold_in_c_locale(terminated.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != terminated.data() + text.size() || is_out_of_range || std::isnan(value)) {
    return std::nullopt;
  }
  return value;
}

std::optional<double> parse_double(BytesView text) {
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const double value = os::strtod_in_c_locale(terminated.c_str(), &end);
  if (end != terminated.data() + text.size() || std::isnan(value)) return std::nullopt;
  return value;
}

double score_argument(BytesView argument, const char* error) {
  const auto score = parse_double(argument);
  if (!score || (errno == ERANGE && (std::isinf(*score) || *score == 0)) || argument.empty() ||
      argument.front() <= ' ') {
    throw CommandError(error);
  }
  return *score;
}

Bytes float_sum(long double value, long double increment) {
  const long double sum =
      os::has_wide_floats() ? value + increment : static_cast<double>(value + increment);
  if (!std::isfinite(sum)) throw CommandError("ERR increment would produce NaN or Infinity");
  std::array<char, kFloatTextBytesMax> digits{};
  char* const first = digits.data();
  char* const last = first + digits.size();
  constexpr auto kFixed = std::chars_format::fixed;
  // So many decimals of a double would show its rounding error: 10.59999999999999964 for 10.6.
  Bytes text(first, os::has_wide_floats()
                        ? std::to_chars(first, last, sum, kFixed, kFloatDecimals).ptr
                        : std::to_chars(first, last, static_cast<double>(sum), kFixed).ptr);
  if (text.find('.') != text.npos) text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

std::int64_t deadline_of(std::int64_t number, TimeUnit unit, WallTime now, BytesView command) {
  const Total span = Total{number} * (unit.is_seconds ? 1000 : 1);
  // A TTL that is not positive has passed by every clock.
  const std::int64_t start = number > 0 ? now.deadline_after(0) : now.milliseconds;
  const Total deadline = span + (unit.is_absolute ? 0 : start);
  if (span != saturated(span) || deadline != saturated(deadline)) throw invalid_expiry(command);
  return saturated(deadline);
}

std::int64_t positive_deadline(BytesView argument, TimeUnit unit, WallTime now, BytesView command) {
  const std::int64_t number = integer_argument(argument);
  if (number <= 0) throw invalid_expiry(command);
  return storable_deadline(deadline_of(number, unit, now, command));
}

std::int64_t storable_deadline(std::int64_t deadline_ms) {
  return std::clamp<std::int64_t>(deadline_ms, 1, kLastDeadlineMs);
}

}  // namespace dynakv::resp
