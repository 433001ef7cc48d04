// The simulator's linearizability checker as Python functions, for the tests of real clusters.
#pragma once

#include <pybind11/pybind11.h>

namespace dynakv {

void bind_linearizability(pybind11::module_& module);

}  // namespace dynakv
