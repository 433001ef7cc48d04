// What differs between operating systems, where neither Asio nor the standard library hides it.
//
// The end of a source's name in this folder says where it is compiled: _linux, _macos, _windows, or
// _posix for the first two. No other code calls the system, except the adapters of RocksDB and Lua,
// which only Linux builds have.
//
// Threads: any.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace dynakv::os {

// The process

/// The system's name, release and machine type.
std::string description();
std::uint64_t process_id();

/// Of the whole process, which may hold several nodes.
struct ProcessUsage {
  std::uint64_t resident_bytes = 0;
  /// The part of it that no file backs: mostly the heap.
  std::uint64_t private_bytes = 0;
  std::uint64_t peak_resident_bytes = 0;
  double user_seconds = 0;
  double system_seconds = 0;
};
/// What the system does not report is 0.
ProcessUsage process_usage();

/// 64 random bits from the kernel, to seed Random; blocks until the kernel has gathered enough.
std::uint64_t random_seed();

/// Names the calling thread, as debuggers and `top -H` show it. Linux shows 15 bytes.
void name_thread(const std::string& name);

/// Has the handlers that are not null run at each later fork. Throws std::bad_alloc.
void call_at_forks(void (*before)(), void (*in_parent)(), void (*in_child)());
/// From now on, exit() runs no destructors of static objects that exist already. Only on Linux.
void skip_static_destructors();

/// Asks for transparent huge pages within the block. Only on Linux.
void advise_huge_pages(void* block, std::size_t size);

// Descriptors and files

std::size_t descriptor_limit();
/// Raises the soft limit to the hard one, for tables and connections.
void raise_descriptor_limit();
/// Counts the unused descriptors below `limit`, up to `enough`.
std::size_t count_free_descriptors(std::size_t limit, std::size_t enough);

inline constexpr int kStandardError = 2;
/// Waits while the descriptor is full, and gives up at any other error.
void write_all(int descriptor, std::string_view bytes);

/// Changes when the file is written or replaced; all zero if there is none.
using FileStamp = std::array<std::int64_t, 3>;
FileStamp file_stamp(const std::string& path);

/// A descriptor that one thread makes readable, and for which an event loop waits. On Windows it is
/// a socket.
class WakeSignal {
 public:
  /// Throws std::system_error when the system gives no descriptor.
  WakeSignal();
  ~WakeSignal();
  WakeSignal(const WakeSignal&) = delete;
  WakeSignal& operator=(const WakeSignal&) = delete;

  int descriptor() const { return read_end_; }
  /// REQUIRES: set() and clear() alternate.
  void set() const;
  void clear() const;

 private:
  int read_end_ = -1;
  int write_end_ = -1;
};

// TCP sockets. An option that the system lacks or refuses is left out.

using Socket = std::uintptr_t;

/// Probes a silent connection after this many seconds, again at this interval, and so often.
inline constexpr int kProbeAfterSeconds = 5;
inline constexpr int kProbeIntervalSeconds = 2;
inline constexpr int kProbeCount = 3;
void probe_when_silent(Socket socket);
/// Closes the connection when sent data is unacknowledged, or waits for the peer's window, so long.
void time_out_sends(Socket socket, int seconds);
/// What the system has taken and the peer has not acknowledged; 0 if that is unknown.
std::size_t unacknowledged_bytes(Socket socket);
/// The socket counts as writable only while the system holds fewer unsent bytes.
void limit_unsent_bytes(Socket socket, int bytes);
/// Makes a connection to a closed port of this machine fail at once. Windows would retry for 2 s.
void connect_without_retries(Socket socket);
/// Lets a listener bind a port at which connections have just ended, but not one that is in use.
void allow_rebinding(Socket listener);
/// Frees the port even if a forked child has a copy of the socket.
void stop_listening(Socket listener);

// Numbers, whatever locale the host program has set

double strtod_in_c_locale(const char* text, char** end);
long double strtold_in_c_locale(const char* text, char** end);
/// Whether a long double is parsed and printed with more digits than a double.
bool has_wide_floats();

}  // namespace dynakv::os
