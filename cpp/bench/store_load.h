// Loads a cluster of real nodes through the real Client.
// Anything but a right reply to every operation ends the program.
#pragma once

#include "dynakv/node/client/client.h"
#include "bench/load_keys.h"
#include "bench/measure.h"

namespace dynakv::bench {

struct StoreLoad {
  LoadOptions load;
  Bytes bucket = "default";
  /// 0: puts carry no context. Otherwise they carry what the flow has seen.
  FlowId flow{};
  /// Operations that the client is given at once; in_flight is a multiple of it.
  std::size_t batch = 1;
  /// No operation begins after this value of wall_seconds_now(); 0: no limit.
  double until = 0;
};

/// Through a client of any cluster. Returns how many operations it did.
std::uint64_t drive(Client& client, const StoreLoad& load);

}  // namespace dynakv::bench
