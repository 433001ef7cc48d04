#include "dynakv/adapters/system/system_clock.h"

#include <chrono>

namespace dynakv {

Now system_now() {
  using std::chrono::duration_cast;
  const auto steady = std::chrono::steady_clock::now().time_since_epoch();
  const std::int64_t wall = system_wall_microseconds();
  return Now{
      .steady = {duration_cast<std::chrono::nanoseconds>(steady).count()},
      .wall = {wall / 1000},
      .microseconds = static_cast<std::uint64_t>(wall) % 1000,
  };
}

std::int64_t system_wall_microseconds() {
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::microseconds>(wall).count();
}

}  // namespace dynakv
