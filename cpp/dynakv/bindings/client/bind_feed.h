// The reader of a change feed.
#pragma once

#include <pybind11/pybind11.h>

namespace dynakv {

/// REQUIRES: bind_client() has run.
void bind_feed(pybind11::module_& module);

}  // namespace dynakv
