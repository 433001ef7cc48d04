// The memory that this process really has, for tests of bounds (I23). Compare with wide margins:
// the allocator keeps some of what was freed.
#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstddef>
#include <fstream>
#include <string>

#include "tests/cpp/support/sanitizers.h"

namespace dynakv {

/// Sanitizers keep what was freed.
inline constexpr bool kFreedIsGivenBack = !kIsSanitized;

/// Bytes; 0 where the system does not say.
inline std::size_t resident_bytes() {
  std::size_t pages = 0;
  std::size_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> resident_pages;
  return resident_pages * static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
}

/// The report of the tests says it, too (--gtest_output=xml).
inline std::size_t growth_since(std::size_t begin, std::size_t now) {
  const std::size_t growth = now > begin ? now - begin : 0;
  ::testing::Test::RecordProperty("resident_mib", std::to_string(growth >> 20));
  return growth;
}

/// What came on top since the last call of restart(). 0 under sanitizers.
class ResidentGrowth {
 public:
  void restart() { begin_ = resident_bytes(); }
  std::size_t bytes() const {
    return growth_since(begin_, kFreedIsGivenBack ? resident_bytes() : 0);
  }

 private:
  std::size_t begin_ = resident_bytes();
};

/// The most that came on top at any time since it was made, however short. 0 where the system does
/// not say, and under sanitizers.
class PeakGrowth {
 public:
  PeakGrowth() {
    std::ofstream("/proc/self/clear_refs") << 5;  // the peak begins anew
    begin_ = resident_bytes();
  }
  std::size_t bytes() const { return growth_since(begin_, kFreedIsGivenBack ? peak_bytes() : 0); }

 private:
  static std::size_t peak_bytes() {
    std::ifstream status("/proc/self/status");
    std::string word;
    std::size_t kilobytes = 0;
    while (status >> word && word != "VmHWM:") {
    }
    status >> kilobytes;
    return kilobytes << 10;
  }

  std::size_t begin_ = 0;
};

}  // namespace dynakv
