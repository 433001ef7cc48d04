#include "bench/measure.h"

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "bench/temp_directory.h"

namespace dynakv::bench {

Spread spread_of(std::vector<double> values) {
  require(!values.empty(), "no samples");
  std::sort(values.begin(), values.end());
  const std::size_t middle = values.size() / 2;
  const double median =
      values.size() % 2 == 1 ? values[middle] : (values[middle - 1] + values[middle]) / 2;
  return {median, values.front(), values.back()};
}

double quantile(std::vector<float>& values, int per_mille) {
  const std::size_t at =
      std::min(values.size() - 1, values.size() * static_cast<std::size_t>(per_mille) / 1000);
  std::nth_element(values.begin(), values.begin() + static_cast<std::ptrdiff_t>(at), values.end());
  return values[at];
}

double wall_seconds_now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

double cpu_us_of_process() {
  rusage usage{};
  require(::getrusage(RUSAGE_SELF, &usage) == 0, "getrusage");
  const auto us = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_usec);
  };
  return us(usage.ru_utime) + us(usage.ru_stime);
}

void require(bool condition, const std::string& what) {
  if (condition) return;
  std::fprintf(stderr, "dynakv_bench: %s\n", what.c_str());
  leave_nothing_and_exit(1);
}

}  // namespace dynakv::bench
