#include "bench/footprint.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace dynakv::bench {

// Sockets use other calls. The count `write_bytes` will not do: it adds a whole folio, up to
// hundreds of KiB, for each small write after a sync.
double bytes_written() {
  std::ifstream file("/proc/self/io");
  for (std::string name; file >> name;) {
    double value = 0;
    file >> value;
    if (name == "wchar:") return value;
  }
  return 0;
}

double bytes_resident() {
  std::ifstream file("/proc/self/statm");
  double all = 0;
  double resident = 0;
  file >> all >> resident;
  return resident * static_cast<double>(::sysconf(_SC_PAGESIZE));
}

double bytes_in(const std::vector<std::string>& stores) {
  double sum = 0;
  for (const std::string& store : stores) {
    for (const auto& entry : std::filesystem::directory_iterator(store)) {
      std::error_code is_gone;
      const auto size = entry.file_size(is_gone);
      if (!is_gone) sum += static_cast<double>(size);
    }
  }
  return sum;
}

}  // namespace dynakv::bench
