// The waits of a watcher between its reads.
#pragma once

#include <pybind11/pybind11.h>

namespace dynakv {

/// REQUIRES: bind_client() has run.
void bind_watch(pybind11::module_& module);

}  // namespace dynakv
