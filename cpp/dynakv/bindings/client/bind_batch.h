// Python classes Batch and Completions. Every wait releases the interpreter lock and checks for
// signals at least every kSignalSlice.
#pragma once

#include <pybind11/pybind11.h>

#include <vector>

#include "dynakv/node/client/client_events.h"

namespace dynakv {

/// Each event becomes a tuple of its fields.
pybind11::list to_list(const std::vector<ClientEvent>& events);

void bind_batch(pybind11::module_& module);

}  // namespace dynakv
