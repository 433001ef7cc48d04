// Settings that a node reports in its Hello, so that peers and administrators can compare them.
#pragma once

#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// Names and values, as in a configuration file.
using NodeSettings = std::vector<std::pair<Bytes, Bytes>>;

}  // namespace dynakv
