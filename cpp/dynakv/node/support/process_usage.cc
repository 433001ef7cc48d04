#include "dynakv/node/support/process_usage.h"

#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <locale>

namespace dynakv {

ProcessUsage process_usage() {
  std::uint64_t mapped_pages = 0;
  std::uint64_t resident_pages = 0;
  std::uint64_t file_pages = 0;
  std::ifstream sizes("/proc/self/statm");
  sizes.imbue(std::locale::classic());
  sizes >> mapped_pages >> resident_pages >> file_pages;
  const auto page_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  rusage used{};
  (void)::getrusage(RUSAGE_SELF, &used);
  const auto in_seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  // The system updates the peak lazily.
  const std::uint64_t peak_bytes =
      std::max(static_cast<std::uint64_t>(used.ru_maxrss) * 1024, resident_pages * page_bytes);
  return {resident_pages * page_bytes, (resident_pages - file_pages) * page_bytes, peak_bytes,
          in_seconds(used.ru_utime), in_seconds(used.ru_stime)};
}

std::string operating_system() {
  utsname names{};
  if (::uname(&names) != 0) return "unknown";
  return std::string(names.sysname) + " " + names.release + " " + names.machine;
}

}  // namespace dynakv
