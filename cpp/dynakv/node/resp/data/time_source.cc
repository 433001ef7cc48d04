#include "dynakv/node/resp/data/time_source.h"

#include <cstdlib>
#include <string>
#include <utility>

namespace dynakv::resp {
namespace {

constexpr std::int64_t kMicrosecondsPerSecond = 1'000'000;

}  // namespace

std::int64_t TimeSource::next(WallTime wall) {
  const std::int64_t coarse = wall.milliseconds * 1000;
  const std::int64_t own = wall_microseconds != nullptr ? wall_microseconds() : coarse;
  // `wall` stands still during a script, in which the result must advance.
  if (std::exchange(compared_with_, wall) != wall) {
    correction_ = std::abs(coarse - own) > kMicrosecondsPerSecond ? coarse - own : 0;
  }
  const std::int64_t now = own + correction_;
  const bool is_passed = now <= last_ && last_ - now < kMicrosecondsPerSecond;
  last_ = is_passed ? last_ + 1 : now;
  return last_;
}

void TimeSource::write(WallTime wall, RespWriter& reply) {
  const std::int64_t now = next(wall);
  reply.array(2);
  reply.bulk(std::to_string(now / kMicrosecondsPerSecond));
  reply.bulk(std::to_string(now % kMicrosecondsPerSecond));
}

}  // namespace dynakv::resp
