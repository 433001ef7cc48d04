// The hosts whose workers have lately met a database without a majority.
//
// A *worker* is a connection that has run a blocking command. Job queues take an error reply for a
// bug and exit, but they reconnect after a lost connection. So a worker's connection is closed
// where another would get TRYAGAIN or INDOUBT. Its next connection begins with ordinary commands,
// such as a heartbeat, and is recognized by its host.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "dynakv/base/time.h"

namespace dynakv::resp {

/// Twice the longest backoff of RQ between its attempts to connect.
inline constexpr Duration kWorkerHostTime = seconds(120);
inline constexpr std::size_t kWorkerHostCountMax = 10'000;

class WorkerHosts {
 public:
  /// A command of a worker at this "host:port" has failed, in an outage that began at `since`.
  void note_outage(std::string_view address, Instant since, Instant now);
  /// Whether a connection from this "host:port" may be the successor of such a worker's.
  bool has_reconnected(std::string_view address, Instant connected_at, Instant now) const;

 private:
  struct Outage {
    Instant since;
    Instant forgotten_at;
  };

  std::map<std::string, Outage, std::less<>> outages_;
};

}  // namespace dynakv::resp
