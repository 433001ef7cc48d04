#define _CRT_RAND_S  // declares rand_s()
// Each of these needs the one before it.
// clang-format off
#include <winsock2.h>
#include <ws2tcpip.h>
#include <mstcpip.h>
#include <psapi.h>
// clang-format on
#include <io.h>

#include <clocale>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "dynakv/adapters/system/os.h"
#include "dynakv/base/check.h"

namespace dynakv::os {
namespace {

void set_number(Socket socket, int level, int name, int value) {
  (void)::setsockopt(socket, level, name, reinterpret_cast<const char*>(&value), sizeof(value));
}

std::int64_t ticks_of(FILETIME time) {
  return std::int64_t{time.dwHighDateTime} << 32 | time.dwLowDateTime;
}

}  // namespace

std::string description() { return "Windows x86_64"; }

std::uint64_t process_id() { return ::GetCurrentProcessId(); }

ProcessUsage process_usage() {
  constexpr double kTicksPerSecond = 1e7;
  PROCESS_MEMORY_COUNTERS memory{};
  (void)::K32GetProcessMemoryInfo(::GetCurrentProcess(), &memory, sizeof(memory));
  FILETIME ignored{};
  FILETIME system{};
  FILETIME user{};
  (void)::GetProcessTimes(::GetCurrentProcess(), &ignored, &ignored, &system, &user);
  return {memory.WorkingSetSize, memory.PagefileUsage, memory.PeakWorkingSetSize,
          static_cast<double>(ticks_of(user)) / kTicksPerSecond,
          static_cast<double>(ticks_of(system)) / kTicksPerSecond};
}

std::uint64_t random_seed() {
  unsigned high = 0;
  unsigned low = 0;
  DYNAKV_CHECK(::rand_s(&high) == 0 && ::rand_s(&low) == 0);
  return std::uint64_t{high} << 32 | low;
}

void name_thread(const std::string& /*name*/) {}

void call_at_forks(void (*)(), void (*)(), void (*)()) {}

void skip_static_destructors() {}

void advise_huge_pages(void* /*block*/, std::size_t /*size*/) {}

// Only memory and the number of handles bound the sockets of a process.
std::size_t descriptor_limit() { return std::size_t{1} << 24; }
void raise_descriptor_limit() {}
std::size_t count_free_descriptors(std::size_t /*limit*/, std::size_t enough) { return enough; }

void write_all(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const int count = ::_write(descriptor, bytes.data(), static_cast<unsigned>(bytes.size()));
    if (count <= 0) break;
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
}

FileStamp file_stamp(const std::string& path) {
  const std::filesystem::path wide(std::u8string(path.begin(), path.end()));
  WIN32_FILE_ATTRIBUTE_DATA found{};
  if (::GetFileAttributesExW(wide.c_str(), GetFileExInfoStandard, &found) == 0) return {};
  return {ticks_of(found.ftCreationTime), found.nFileSizeLow, ticks_of(found.ftLastWriteTime)};
}

// Event loops can wait only for sockets here, so it is a UDP socket that is connected to itself.
WakeSignal::WakeSignal() {
  WSADATA ignored{};
  (void)::WSAStartup(MAKEWORD(2, 2), &ignored);
  const SOCKET socket = ::WSASocketW(AF_INET, SOCK_DGRAM, 0, nullptr, 0,
                                     WSA_FLAG_OVERLAPPED | WSA_FLAG_NO_HANDLE_INHERIT);
  sockaddr_in loopback{.sin_family = AF_INET};
  loopback.sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
  auto* address = reinterpret_cast<sockaddr*>(&loopback);
  int size = sizeof(loopback);
  if (socket == INVALID_SOCKET || ::bind(socket, address, size) != 0 ||
      ::getsockname(socket, address, &size) != 0 || ::connect(socket, address, size) != 0) {
    const int error = ::WSAGetLastError();
    ::closesocket(socket);
    throw std::system_error(error, std::system_category(), "cannot create a wake-up socket");
  }
  set_number(socket, SOL_SOCKET, SO_RCVTIMEO, 1000);  // clear() waits for a byte that is under way
  read_end_ = write_end_ = static_cast<int>(socket);
}

WakeSignal::~WakeSignal() {
  ::closesocket(read_end_);
  ::WSACleanup();
}

void WakeSignal::set() const { (void)::send(write_end_, "1", 1, 0); }

void WakeSignal::clear() const {
  char byte = 0;
  (void)::recv(read_end_, &byte, 1, 0);
}

void probe_when_silent(Socket socket) {
  set_number(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_number(socket, IPPROTO_TCP, TCP_KEEPIDLE, kProbeAfterSeconds);
  set_number(socket, IPPROTO_TCP, TCP_KEEPINTVL, kProbeIntervalSeconds);
  set_number(socket, IPPROTO_TCP, TCP_KEEPCNT, kProbeCount);
}

void time_out_sends(Socket socket, int seconds) {
  set_number(socket, IPPROTO_TCP, TCP_MAXRT, seconds);
}

std::size_t unacknowledged_bytes(Socket /*socket*/) { return 0; }

void limit_unsent_bytes(Socket /*socket*/, int /*bytes*/) {}

void connect_without_retries(Socket socket) {
  TCP_INITIAL_RTO_PARAMETERS once{TCP_INITIAL_RTO_UNSPECIFIED_RTT,
                                  TCP_INITIAL_RTO_NO_SYN_RETRANSMISSIONS};
  DWORD ignored = 0;
  (void)::WSAIoctl(socket, SIO_TCP_INITIAL_RTO, &once, sizeof(once), nullptr, 0, &ignored, nullptr,
                   nullptr);
}

// That is the default here, and SO_REUSEADDR would let two listeners share a port.
void allow_rebinding(Socket /*listener*/) {}

void stop_listening(Socket /*listener*/) {}

double strtod_in_c_locale(const char* text, char** end) {
  static const _locale_t kLocale = ::_create_locale(LC_ALL, "C");
  return ::_strtod_l(text, end, kLocale);
}

long double strtold_in_c_locale(const char* text, char** end) {
  return strtod_in_c_locale(text, end);
}

bool has_wide_floats() { return false; }

}  // namespace dynakv::os
