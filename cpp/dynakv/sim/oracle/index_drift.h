// Compares the entries on a simulated disk with its objects (I51).
#pragma once

#include <string>

#include "dynakv/base/json_events.h"
#include "dynakv/sim/cluster/sim_disk.h"

namespace dynakv {

/// Describes an entry that a built slot lacks, or unless the disk `may_have_leftovers`, one that no
/// object has. Empty if there is none, or while a cleared bucket's objects are still being erased.
std::string index_drift(const SimDisk& disk, JsonParser parse, bool may_have_leftovers);

}  // namespace dynakv
