// The replies to TIME. Programs name entries by them, so no two of one source are equal.
#pragma once

#include <cstdint>

#include "dynakv/base/time.h"
#include "dynakv/node/resp/connection/resp_writer.h"

namespace dynakv::resp {

class TimeSource {
 public:
  /// Microseconds since 1970, later than the last result unless the clock was set back by more than
  /// a second. `wall` is the cluster's time; the finer clock is corrected if it is far from that.
  std::int64_t next(WallTime wall);
  /// The same as a reply.
  void write(WallTime wall, RespWriter& reply);

  /// Null in the simulator.
  std::int64_t (*wall_microseconds)() = nullptr;

 private:
  std::int64_t last_ = 0;
  WallTime compared_with_;
  std::int64_t correction_ = 0;
};

}  // namespace dynakv::resp
