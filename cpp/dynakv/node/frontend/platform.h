// What a front end needs of the operating system: connections and the time. The simulator provides
// its own, and so runs the front ends unchanged.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "dynakv/adapters/transport.h"

namespace dynakv {

class AsioReactor;

struct FrontendPlatform {
  /// The handler must outlive the transport.
  std::function<std::unique_ptr<Transport>(const TransportOptions&, TransportHandler&)>
      make_transport;
  std::function<Now()> now;
  /// Null if the wall clock has only milliseconds.
  std::int64_t (*wall_microseconds)() = nullptr;
};

/// Sockets on this reactor, and the system's clocks. The reactor must outlive the transports.
FrontendPlatform system_platform(AsioReactor& reactor);

}  // namespace dynakv
