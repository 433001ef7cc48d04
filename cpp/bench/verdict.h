// Whether the rounds of a benchmark show that a goal is reached.
//
// Why: on a shared machine, the noise is often larger than the distance to a goal. A median alone
// is then on either side by chance.
//
// Source: the sign test. It assumes that rounds are independent, and nothing about their
// distribution. verdict.py is the same for the benchmarks in Python.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <optional>
#include <vector>

namespace dynakv::bench {

struct Interval {
  double low = 0;
  double high = 0;
};

/// Where the median of endless rounds lies, with a confidence of 90 % or more. Nothing for fewer
/// than five values: they are too few for that.
inline std::optional<Interval> median_interval(std::vector<double> values) {
  constexpr double kRiskOnEachSide = 0.05;
  std::ranges::sort(values);
  const auto count = static_cast<double>(values.size());
  std::optional<Interval> interval;
  double risk = 0;
  for (std::size_t left_out = 0; left_out < values.size(); ++left_out) {
    // The chance that exactly so many values lie below the median; in logarithms, for many rounds.
    const auto below = static_cast<double>(left_out);
    risk += std::exp(std::lgamma(count + 1) - std::lgamma(below + 1) -
                     std::lgamma(count - below + 1) - count * std::log(2.0));
    if (risk > kRiskOnEachSide) break;
    interval = {values[left_out], values[values.size() - 1 - left_out]};
  }
  return interval;
}

struct Goal {
  double value = 0;
  bool is_more_better = true;

  bool is_reached_by(double ratio) const {
    return is_more_better ? ratio >= value : ratio <= value;
  }
};

/// "reached" or "not reached" if that holds for all of the interval; else "undecided".
inline const char* verdict_on(const Goal& goal, const std::optional<Interval>& interval) {
  if (!interval || goal.is_reached_by(interval->low) != goal.is_reached_by(interval->high)) {
    return "undecided";
  }
  return goal.is_reached_by(interval->low) ? "reached" : "not reached";
}

}  // namespace dynakv::bench
