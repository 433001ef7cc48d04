// Python class NodeOptions of the native module. Its attributes can only be set. They have the
// names and units of NodeConfig's fields, and an unknown name raises AttributeError.
#pragma once

#include <pybind11/pybind11.h>

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "dynakv/node/support/link_faults.h"

namespace dynakv {

/// (ID of the peer, permille lost to it, permille lost from it, delay to it in seconds)
using FaultFields = std::tuple<std::string, std::uint32_t, std::uint32_t, double>;
std::vector<LinkFault> faults_from(const std::vector<FaultFields>& rows);

void bind_node_options(pybind11::module_& module);

}  // namespace dynakv
