#include "dynakv/adapters/system/os_posix.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/random.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <new>

#include "dynakv/base/check.h"

// On macOS, it adds the functions that take a locale to the headers that precede it.
#if __has_include(<xlocale.h>)
#include <xlocale.h>
#endif

namespace dynakv::os {

std::string description() {
  utsname names{};
  if (::uname(&names) != 0) return "unknown";
  return std::string(names.sysname) + " " + names.release + " " + names.machine;
}

std::uint64_t process_id() { return static_cast<std::uint64_t>(::getpid()); }

std::uint64_t random_seed() {
  std::uint64_t seed = 0;
  DYNAKV_CHECK(::getentropy(&seed, sizeof(seed)) == 0);
  return seed;
}

void call_at_forks(void (*before)(), void (*in_parent)(), void (*in_child)()) {
  if (pthread_atfork(before, in_parent, in_child) != 0) throw std::bad_alloc();
}

void raise_descriptor_limit() {
  // Child processes inherit the limit, and some close every descriptor below it. macOS reports no
  // hard limit, but may refuse more than the second number.
  for (const rlim_t wanted : {rlim_t{524'288}, rlim_t{10'240}}) {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    limit.rlim_cur = std::max(limit.rlim_cur, std::min(limit.rlim_max, wanted));
    if (::setrlimit(RLIMIT_NOFILE, &limit) == 0) return;
  }
}

// The system assigns the lowest number first, so the search starts at the top and usually ends
// there. macOS reports a closed descriptor only if it is asked for an event.
std::size_t count_free_descriptors(std::size_t limit, std::size_t enough) {
  std::array<pollfd, 256> probes{};
  std::size_t free_count = 0;
  for (std::size_t end = limit; end > 0 && free_count < enough;) {
    const std::size_t count = std::min(end, probes.size());
    for (std::size_t i = 0; i < count; ++i) probes[i] = {static_cast<int>(--end), POLLIN, 0};
    if (::poll(probes.data(), count, 0) < 0) return enough;  // unknown; the next count decides
    for (std::size_t i = 0; i < count; ++i) {
      if ((probes[i].revents & POLLNVAL) != 0) ++free_count;
    }
  }
  return std::min(free_count, enough);
}

void write_all(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::write(descriptor, bytes.data(), bytes.size());
    if (count >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(count));
    } else if (errno == EAGAIN) {
      pollfd writable{descriptor, POLLOUT, 0};
      ::poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      return;
    }
  }
}

WakeSignal::~WakeSignal() {
  ::close(read_end_);
  if (write_end_ != read_end_) ::close(write_end_);
}

void WakeSignal::set() const {
  const std::uint64_t one = 1;
  (void)!::write(write_end_, &one, sizeof(one));
}

void WakeSignal::clear() const {
  std::uint64_t count = 0;
  (void)!::read(read_end_, &count, sizeof(count));
}

void limit_unsent_bytes(Socket socket, int bytes) {
  set_number(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes);
}

void connect_without_retries(Socket /*socket*/) {}

void allow_rebinding(Socket listener) { set_number(listener, SOL_SOCKET, SO_REUSEADDR, 1); }

void stop_listening(Socket listener) { ::shutdown(static_cast<int>(listener), SHUT_RDWR); }

double strtod_in_c_locale(const char* text, char** end) {
  return ::strtod_l(text, end, c_locale());
}

long double strtold_in_c_locale(const char* text, char** end) {
  return ::strtold_l(text, end, c_locale());
}

bool has_wide_floats() { return sizeof(long double) > sizeof(double); }

}  // namespace dynakv::os
