// Transactions and locks of strong buckets, and their stored records.
#pragma once

#include <pybind11/pybind11.h>

namespace dynakv {

/// REQUIRES: bind_results() and bind_client() have run.
void bind_strong(pybind11::module_& module);

}  // namespace dynakv
