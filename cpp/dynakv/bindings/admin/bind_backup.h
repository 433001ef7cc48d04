// The per-key work of cluster backups and restores, for python/dynakv/_backup.
#pragma once

#include <pybind11/pybind11.h>

namespace dynakv {

void bind_backup(pybind11::module_& module);

}  // namespace dynakv
