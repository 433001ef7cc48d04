// The rings that the nodes and clients of this process use. Building one takes milliseconds, which
// an in-process cluster would otherwise spend again for each node and each client.
#pragma once

#include <memory>

#include "dynakv/domain/layout/ring.h"

namespace dynakv {

/// A RingSource for any thread. It keeps no ring alive, and never waits for another thread.
std::shared_ptr<const Ring> process_ring(const Layout& layout);

}  // namespace dynakv
