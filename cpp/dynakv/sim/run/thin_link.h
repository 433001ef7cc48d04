// I43: a write crosses the link between two datacenters about once, a backlog waits on disk and
// then fills the link, and local requests do not notice any of it.
//
// A plan's faults justify almost any traffic. So this check has a cluster of its own, with default
// options and a single event.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/sim/oracle/checker.h"

namespace dynakv {

/// The seed chooses the cluster, the link, the size of the values, and the event.
std::vector<Violation> check_thin_link(std::uint64_t seed);

}  // namespace dynakv
