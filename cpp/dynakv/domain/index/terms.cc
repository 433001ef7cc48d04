#include "dynakv/domain/index/terms.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

namespace dynakv {
namespace {

constexpr char kNullTag = 0x10;
constexpr char kFalseTag = 0x20;
constexpr char kTrueTag = 0x21;
constexpr char kNegativeTag = 0x30;
constexpr char kZeroTag = 0x31;
constexpr char kPositiveTag = 0x32;
constexpr char kTimeTag = 0x40;
constexpr char kStringTag = 0x50;
constexpr char kTermEnd = 0x01;
constexpr char kNegativeEnd = 0x7f;
constexpr std::int64_t kExponentBias = std::int64_t{1} << 20U;
constexpr std::size_t kSecondDigits = 12;

/// Takes a text apart from its beginning.
class TermText {
 public:
  explicit TermText(BytesView text) : rest_(text) {}

  bool is_finished() const { return is_ok_ && rest_.empty(); }
  /// The next character if it is one of these; otherwise zero.
  char take(BytesView any_of) {
    if (rest_.empty() || any_of.find(rest_.front()) == BytesView::npos) return 0;
    const char taken = rest_.front();
    rest_.remove_prefix(1);
    return taken;
  }
  bool is_at_digit() const { return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; }
  BytesView digits(std::size_t count_max = BytesView::npos) {
    const BytesView taken =
        rest_.substr(0, std::min(rest_.find_first_not_of("0123456789"), count_max));
    rest_.remove_prefix(taken.size());
    return taken;
  }
  BytesView some_digits() {
    const BytesView taken = digits();
    is_ok_ = is_ok_ && !taken.empty();
    return taken;
  }
  /// A number of exactly this many digits.
  unsigned number(std::size_t count, unsigned most) {
    const BytesView taken = digits(count);
    const auto value = static_cast<unsigned>(value_of(taken));
    is_ok_ = is_ok_ && taken.size() == count && value <= most;
    return value;
  }
  /// It saturates far beyond any exponent that has a term.
  static std::int64_t value_of(BytesView digits) {
    std::int64_t value = 0;
    for (const char digit : digits) value = std::min<std::int64_t>(value * 10 + digit - '0', 1e15);
    return value;
  }

 private:
  BytesView rest_;
  bool is_ok_ = true;
};

BytesView without_last_zeros(BytesView digits) {
  return digits.substr(0, digits.find_last_not_of('0') + 1);
}

std::optional<Bytes> number_term(BytesView text) {
  TermText in(text);
  const bool is_negative = in.take("+-") == '-';
  Bytes all(in.digits());
  auto exponent = static_cast<std::int64_t>(all.size());
  if (in.take(".") != 0) all += in.digits();
  if (in.take("eE") != 0) {
    const std::int64_t sign = in.take("+-") == '-' ? -1 : 1;
    exponent += sign * TermText::value_of(in.some_digits());
  }
  if (all.empty() || !in.is_finished()) return std::nullopt;
  const std::size_t zeros = all.find_first_not_of('0');
  if (zeros == Bytes::npos) return Bytes{kZeroTag};
  exponent -= static_cast<std::int64_t>(zeros);
  if (exponent <= -kExponentBias || exponent >= kExponentBias) return std::nullopt;
  const auto biased =
      static_cast<std::uint32_t>(kExponentBias + (is_negative ? -exponent : exponent));
  Bytes term{is_negative ? kNegativeTag : kPositiveTag};
  for (const unsigned shift : {14U, 7U, 0U}) {
    term.push_back(static_cast<char>((biased >> shift & 0x7fU) + 1));
  }
  for (const char digit : without_last_zeros(BytesView(all).substr(zeros))) {
    term.push_back(is_negative ? static_cast<char>('9' - digit + '0') : digit);
  }
  return term + (is_negative ? kNegativeEnd : kTermEnd);
}

/// The seconds of `10`, `10:30`, `1030`, `10:30:15` or `10:30:15.25`.
std::int64_t read_clock(TermText& in, BytesView* fraction) {
  const auto has_part = [&in] { return in.take(":") != 0 || in.is_at_digit(); };
  std::int64_t seconds = std::int64_t{3600} * in.number(2, 23);
  if (!has_part()) return seconds;
  seconds += std::int64_t{60} * in.number(2, 59);
  if (!has_part()) return seconds;
  seconds += in.number(2, 60);
  if (fraction != nullptr && in.take(".,") != 0) *fraction = in.some_digits();
  return seconds;
}

std::int64_t read_utc_offset(TermText& in) {
  const char sign = in.take("+-Zz");
  if (sign != '+' && sign != '-') return 0;
  return (sign == '-' ? -1 : 1) * read_clock(in, nullptr);
}

std::optional<Bytes> time_term(BytesView text) {
  namespace calendar = std::chrono;
  TermText in(text);
  const calendar::year year(static_cast<int>(in.number(4, 9999)));
  in.take("-");
  const calendar::month month(in.number(2, 12));
  in.take("-");
  const calendar::year_month_day date(year, month, calendar::day(in.number(2, 31)));
  if (!date.ok()) return std::nullopt;
  const auto days = calendar::sys_days(date) - calendar::sys_days(calendar::year(-1) / 1 / 1);
  std::int64_t seconds = std::int64_t{86400} * days.count();
  BytesView fraction;
  if (in.take("Tt ") != 0) {
    seconds += read_clock(in, &fraction);
    seconds -= read_utc_offset(in);
  }
  if (!in.is_finished()) return std::nullopt;
  const std::string whole = std::to_string(seconds);
  return (kTimeTag + Bytes(kSecondDigits - whole.size(), '0') + whole)
             .append(without_last_zeros(fraction)) +
         kTermEnd;
}

}  // namespace

std::optional<Bytes> term_of(const JsonScalar& scalar, FieldCast cast) {
  using Type = JsonScalar::Type;
  if (scalar.type == Type::null) return Bytes{kNullTag};
  if (scalar.type == Type::number) return number_term(scalar.text);
  if (scalar.type != Type::string)
    return Bytes{scalar.type == Type::is_true ? kTrueTag : kFalseTag};
  if (cast != FieldCast::none) {
    auto term = cast == FieldCast::time ? time_term(scalar.text) : number_term(scalar.text);
    if (term) return term;
  }
  return prefix_of_strings(scalar.text) + kTermEnd;
}

bool is_string_term(BytesView term) { return term.starts_with(kStringTag); }

Bytes prefix_of_strings(BytesView prefix) {
  Bytes term{kStringTag};
  term.reserve(prefix.size() + 2);
  for (const char byte : prefix) {
    const bool is_low = static_cast<unsigned char>(byte) < 3;
    if (is_low) term.push_back(2);
    term.push_back(is_low ? static_cast<char>(byte + 2) : byte);
  }
  return term;
}

std::pair<Bytes, Bytes> bounds_of_type(BytesView term) {
  const auto first = static_cast<char>(term.front() / 0x10 * 0x10);
  return {Bytes{first}, Bytes{static_cast<char>(first + 0x10)}};
}

}  // namespace dynakv
