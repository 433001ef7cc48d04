#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <locale>
#include <memory>
#include <system_error>

#include "dynakv/adapters/system/os_posix.h"

namespace dynakv::os {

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
  // The system updates the peak lazily.
  const std::uint64_t peak_bytes =
      std::max(static_cast<std::uint64_t>(used.ru_maxrss) * 1024, resident_pages * page_bytes);
  return {resident_pages * page_bytes, (resident_pages - file_pages) * page_bytes, peak_bytes,
          in_seconds(used.ru_utime), in_seconds(used.ru_stime)};
}

void name_thread(const std::string& name) {
  constexpr std::size_t kThreadNameBytesMax = 15;  // else the system refuses all of it
  pthread_setname_np(pthread_self(), name.substr(0, kThreadNameBytesMax).c_str());
}

void skip_static_destructors() {
  const auto leave_at_once = [](int status, void*) {
    std::fflush(nullptr);
    std::_Exit(status);
  };
  ::on_exit(leave_at_once, nullptr);  // the last to be registered runs first
}

void advise_huge_pages(void* block, std::size_t size) {
  constexpr std::size_t kPageBytes = 2U << 20;
  // The advice would stay with the memory of a heap. Only a block with its own mapping ends on a
  // page.
  if ((reinterpret_cast<std::uintptr_t>(block) + ::malloc_usable_size(block)) % 4096 != 0) return;
  if (std::align(kPageBytes, kPageBytes, block, size) == nullptr) return;
  (void)::madvise(block, size - size % kPageBytes, MADV_HUGEPAGE);
}

std::size_t descriptor_limit() { return static_cast<std::size_t>(::getdtablesize()); }

FileStamp file_stamp(const std::string& path) {
  struct stat found {};
  if (::stat(path.c_str(), &found) != 0) return {};
  return {static_cast<std::int64_t>(found.st_ino), found.st_size,
          found.st_mtim.tv_sec * 1'000'000'000 + found.st_mtim.tv_nsec};
}

WakeSignal::WakeSignal()
    : read_end_(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)), write_end_(read_end_) {
  if (read_end_ >= 0) return;
  throw std::system_error(errno, std::generic_category(), "cannot create a wake-up descriptor");
}

void probe_when_silent(Socket socket) {
  set_number(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_number(socket, IPPROTO_TCP, TCP_KEEPIDLE, kProbeAfterSeconds);
  set_number(socket, IPPROTO_TCP, TCP_KEEPINTVL, kProbeIntervalSeconds);
  set_number(socket, IPPROTO_TCP, TCP_KEEPCNT, kProbeCount);
}

void time_out_sends(Socket socket, int seconds) {
  set_number(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, seconds * 1000);
}

std::size_t unacknowledged_bytes(Socket socket) {
  int bytes = 0;
  if (::ioctl(static_cast<int>(socket), TIOCOUTQ, &bytes) != 0) return 0;
  return static_cast<std::size_t>(bytes);
}

}  // namespace dynakv::os
