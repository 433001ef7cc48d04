// The queries of indexes.
#pragma once

#include <pybind11/pybind11.h>

namespace dynakv {

/// REQUIRES: bind_client() has run.
void bind_indexes(pybind11::module_& module);

}  // namespace dynakv
