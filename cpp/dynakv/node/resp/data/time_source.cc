#include "dynakv/node/resp/data/time_source.h"

#include <string>

namespace dynakv::resp {
namespace {

constexpr std::int64_t kMicrosecondsPerSecond = 1'000'000;

}  // namespace

std::int64_t TimeSource::next(WallTime wall) {
  const std::int64_t now =
      wall_microseconds != nullptr ? wall_microseconds() : wall.milliseconds * 1000;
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
