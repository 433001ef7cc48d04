// I42: while one node is sick, the everyday operations of a client with default options succeed.
//
// A plan draws its options and its faults so widely that no operation must succeed. So this check
// has a cluster of its own, with default options and a single fault.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/sim/oracle/checker.h"

namespace dynakv {

/// The seed chooses the size of the cluster, the fault, and the load.
std::vector<Violation> check_sick_node(std::uint64_t seed);

}  // namespace dynakv
