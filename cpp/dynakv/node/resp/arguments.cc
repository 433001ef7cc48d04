#include "dynakv/node/resp/arguments.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <clocale>
#include <cmath>
#include <cstdlib>
#include <limits>

#include "dynakv/domain/object/entry.h"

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

std::optional<long double> parse_float(BytesView text) {
  if (text.empty() || text.size() >= kFloatTextBytesMax || text.front() <= ' ') return std::nullopt;
  // The host program may have set a locale with a decimal comma.
  static const locale_t kPlainLocale = ::newlocale(LC_ALL_MASK, "C", nullptr);
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const long double value = ::strtold_l(terminated.c_str(), &end, kPlainLocale);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != terminated.data() + text.size() || is_out_of_range || std::isnan(value)) {
    return std::nullopt;
  }
  return value;
}

Bytes float_sum(long double value, long double increment) {
  const long double sum = value + increment;
  if (!std::isfinite(sum)) throw CommandError("ERR increment would produce NaN or Infinity");
  std::array<char, kFloatTextBytesMax> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), sum,
                                     std::chars_format::fixed, kFloatDecimals);
  Bytes text(digits.data(), written.ptr);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

std::int64_t deadline_of(std::int64_t number, TimeUnit unit, WallTime now, BytesView command) {
  const Total span = Total{number} * (unit.is_seconds ? 1000 : 1);
  const Total deadline = span + (unit.is_absolute ? 0 : now.milliseconds);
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
