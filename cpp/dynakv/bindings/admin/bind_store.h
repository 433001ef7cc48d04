// StoredCopies for Python: what dynakv.verify reads.
#pragma once

#include <pybind11/pybind11.h>

namespace dynakv {

void bind_store(pybind11::module_& module);

}  // namespace dynakv
