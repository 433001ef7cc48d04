// What the nodes of this process write, and the disk space and memory that they take; bytes.
#pragma once

#include <string>
#include <vector>

namespace dynakv::bench {

/// To files, since the process began.
double bytes_written();
double bytes_resident();
/// The files in these directories.
double bytes_in(const std::vector<std::string>& stores);

}  // namespace dynakv::bench
