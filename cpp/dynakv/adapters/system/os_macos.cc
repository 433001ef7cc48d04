#include <fcntl.h>
#include <mach/mach.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/sysctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <limits>
#include <system_error>

#include "dynakv/adapters/system/os_posix.h"

namespace dynakv::os {

ProcessUsage process_usage() {
  task_vm_info_data_t memory{};
  mach_msg_type_number_t count = TASK_VM_INFO_COUNT;
  (void)::task_info(mach_task_self(), TASK_VM_INFO, reinterpret_cast<task_info_t>(&memory), &count);
  rusage used{};
  (void)::getrusage(RUSAGE_SELF, &used);
  return {memory.resident_size, memory.internal, memory.resident_size_peak,
          in_seconds(used.ru_utime), in_seconds(used.ru_stime)};
}

void name_thread(const std::string& name) { pthread_setname_np(name.c_str()); }

void skip_static_destructors() {}

void advise_huge_pages(void* /*block*/, std::size_t /*size*/) {}

// The soft limit can be higher than what the kernel allows.
std::size_t descriptor_limit() {
  int allowed = std::numeric_limits<int>::max();
  std::size_t size = sizeof(allowed);
  (void)::sysctlbyname("kern.maxfilesperproc", &allowed, &size, nullptr, 0);
  rlimit limit{.rlim_cur = RLIM_INFINITY};
  (void)::getrlimit(RLIMIT_NOFILE, &limit);
  return std::min(limit.rlim_cur, static_cast<rlim_t>(allowed));
}

FileStamp file_stamp(const std::string& path) {
  struct stat found {};
  if (::stat(path.c_str(), &found) != 0) return {};
  return {static_cast<std::int64_t>(found.st_ino), found.st_size,
          found.st_mtimespec.tv_sec * 1'000'000'000 + found.st_mtimespec.tv_nsec};
}

WakeSignal::WakeSignal() {
  std::array<int, 2> ends{};
  if (::pipe(ends.data()) != 0) {
    throw std::system_error(errno, std::generic_category(), "cannot create a wake-up descriptor");
  }
  for (const int end : ends) {
    ::fcntl(end, F_SETFL, O_NONBLOCK);
    ::fcntl(end, F_SETFD, FD_CLOEXEC);
  }
  read_end_ = ends[0];
  write_end_ = ends[1];
}

void probe_when_silent(Socket socket) {
  set_number(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_number(socket, IPPROTO_TCP, TCP_KEEPALIVE, kProbeAfterSeconds);
  set_number(socket, IPPROTO_TCP, TCP_KEEPINTVL, kProbeIntervalSeconds);
  set_number(socket, IPPROTO_TCP, TCP_KEEPCNT, kProbeCount);
}

void time_out_sends(Socket socket, int seconds) {
  set_number(socket, IPPROTO_TCP, TCP_RXT_CONNDROPTIME, seconds);
}

std::size_t unacknowledged_bytes(Socket socket) {
  int bytes = 0;
  socklen_t size = sizeof(bytes);
  if (::getsockopt(static_cast<int>(socket), SOL_SOCKET, SO_NWRITE, &bytes, &size) != 0) return 0;
  return static_cast<std::size_t>(bytes);
}

}  // namespace dynakv::os
