// What the operating system reports about this process, which may hold several nodes.
#pragma once

#include <cstdint>
#include <string>

namespace dynakv {

struct ProcessUsage {
  std::uint64_t resident_bytes = 0;
  /// The part of it that no file backs: mostly the heap.
  std::uint64_t private_bytes = 0;
  std::uint64_t peak_resident_bytes = 0;
  double user_seconds = 0;
  double system_seconds = 0;
};

/// The current sizes are 0 on a system without /proc.
ProcessUsage process_usage();

/// Its name, release and machine type.
std::string operating_system();

}  // namespace dynakv
