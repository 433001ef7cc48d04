// The hosts whose workers have lately met a database without a majority.
//
// A *worker* is a connection that has run a blocking command. Job queues take an error reply for a
// bug and exit, but they reconnect after a lost connection. So a worker's connection is closed
// where another would get TRYAGAIN or INDOUBT. Its program then sends ordinary commands, such as a
// heartbeat, on other connections, which are recognized by their host. Clients repeat a command
// after a lost connection, so one that may have been applied must be safe to repeat.
//
// A null reply at the timeout would claim that the list is empty, and replacing TRYAGAIN for all
// clients would take from them the knowledge that nothing was applied.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "dynakv/base/time.h"
#include "dynakv/node/resp/command_table.h"

namespace dynakv::resp {

/// Twice the longest backoff of RQ between its attempts to connect.
inline constexpr Duration kWorkerHostTime = seconds(120);
inline constexpr std::size_t kWorkerHostCountMax = 10'000;

/// Whether running it twice leaves the same data as running it once.
bool is_idempotent(const Command& command, std::span<const Bytes> arguments);

class WorkerHosts {
 public:
  /// An outage has ended the connection of a worker at this "host:port".
  void add(std::string_view address, Instant now);
  /// Whether that has lately happened to a worker on the same host.
  bool contains(std::string_view address, Instant now) const;

 private:
  /// When each is forgotten.
  std::map<std::string, Instant, std::less<>> hosts_;
};

}  // namespace dynakv::resp
