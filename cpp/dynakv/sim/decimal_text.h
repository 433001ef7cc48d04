// Number formatting for the simulator's reports. Unlike printf, it ignores the process locale,
// which a Python program may have changed.
#pragma once

#include <array>
#include <charconv>
#include <string>
#include <system_error>

#include "dynakv/base/check.h"

namespace dynakv {

/// `value` in fixed notation with `decimals` digits after the point.
/// REQUIRES: the result has at most 48 characters.
inline std::string decimal_text(double value, int decimals) {
  std::array<char, 48> text{};
  const auto written = std::to_chars(text.data(), text.data() + text.size(), value,
                                     std::chars_format::fixed, decimals);
  DYNAKV_CHECK(written.ec == std::errc{});
  return {text.data(), written.ptr};
}

}  // namespace dynakv
