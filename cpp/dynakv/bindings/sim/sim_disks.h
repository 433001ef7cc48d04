// What the disks of a simulation's nodes hold, also while a node is down. Reading them does not
// change the run.
#pragma once

#include <pybind11/pybind11.h>

#include "dynakv/bindings/sim/sim_handle.h"

namespace dynakv {

/// For each node, its replica as a Got, or None.
pybind11::list stored_replicas(SimHandle& handle, const Bytes& keyspace, const Bytes& key);
/// Each is (the holder's name, the owner's name, keyspace, key, Got).
pybind11::list stored_hints(SimHandle& handle);

}  // namespace dynakv
