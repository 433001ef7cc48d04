// Clocks, medians and quantiles.
#pragma once

#include <string>
#include <vector>

namespace dynakv::bench {

struct Spread {
  double median = 0;
  double min = 0;
  double max = 0;
};

/// REQUIRES: not empty.
Spread spread_of(std::vector<double> values);

/// The value below which `per_mille` of `values` lie. Reorders them. REQUIRES: not empty.
double quantile(std::vector<float>& values, int per_mille);

/// Seconds of a clock that never steps back.
double wall_seconds_now();

/// User and system time of this process with all its threads, microseconds.
double cpu_us_of_process();

/// Keeps the optimiser from dropping what made `value`.
template <typename T>
inline void keep(const T& value) {
  asm volatile("" : : "g"(&value) : "memory");
}

/// Ends the program with `what` on standard error unless `condition` holds: a benchmark whose work
/// was not done has no result.
void require(bool condition, const std::string& what);

}  // namespace dynakv::bench
