// Certificates for Python: what `dynakv certs` writes into files.
#pragma once

#include <pybind11/pybind11.h>

namespace dynakv {

void bind_certificates(pybind11::module_& module);

}  // namespace dynakv
