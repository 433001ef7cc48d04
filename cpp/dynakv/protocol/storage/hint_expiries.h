// How many bytes of a node's hints expire when. It is an upper bound, because nothing is deducted
// for a hint that is replaced or delivered.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>

#include "dynakv/base/time.h"

namespace dynakv {

class HintExpiries {
 public:
  void add(WallTime now, std::int64_t at_ms, std::uint64_t bytes) {
    // Rounded up by at most an eighth of the time left, which bounds the number of times.
    const auto at = static_cast<std::uint64_t>(std::max<std::int64_t>(at_ms, 0));
    const auto passed = static_cast<std::uint64_t>(std::max<std::int64_t>(now.milliseconds, 0));
    const std::uint64_t step = std::bit_floor((at - std::min(at, passed)) / 8 + kStepMinMs);
    pending_[at > passed ? (at / step + 1) * step : 0] += bytes;
  }

  /// The bytes that have expired since the last forget_due().
  std::uint64_t due_by(WallTime wall) {
    const auto passed = static_cast<std::uint64_t>(std::max<std::int64_t>(wall.milliseconds, 0));
    for (; !pending_.empty() && pending_.begin()->first <= passed;
         pending_.erase(pending_.begin())) {
      due_ += pending_.begin()->second;
    }
    return due_;
  }
  void forget_due() { due_ = 0; }

 private:
  static constexpr std::uint64_t kStepMinMs = 256;

  std::map<std::uint64_t, std::uint64_t> pending_;
  std::uint64_t due_ = 0;
};

}  // namespace dynakv
