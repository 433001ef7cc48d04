#include "dynakv/node/frontend/platform.h"

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/adapters/system/system_clock.h"

namespace dynakv {

FrontendPlatform system_platform(AsioReactor& reactor) {
  return {[&reactor](const TransportOptions& options, TransportHandler& handler) {
            return std::make_unique<AsioTransport>(reactor, options, handler);
          },
          system_now, system_wall_microseconds};
}

}  // namespace dynakv
