// A front end serves one client protocol on a port of its own, beside the node's native port. The
// node holds its front ends in a list (frontends.h) and drives them all through this interface.
//
// Threads: every call in both directions is made on the node's thread, or before it starts.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "dynakv/node/frontend/platform.h"
#include "dynakv/node/frontend/stall_watch.h"
#include "dynakv/node/net/connection_problems.h"
#include "dynakv/node/observe/node_status.h"
#include "dynakv/node/observe/request_meter.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/messages/admin/node_settings.h"

namespace dynakv {

class DataService;
class HotKeys;
class NodeCore;

/// What a node offers to its front ends. Available from the first turn of the reactor on.
class FrontendHost {
 public:
  virtual ~FrontendHost() = default;

  virtual const NodeCore& core() const = 0;
  virtual NodeStatus status() const = 0;
};

/// What a front end is built from. The referents outlive it.
struct FrontendContext {
  const NodeOptions& options;
  /// The advertised address of the native port.
  const std::string& node_address;
  FrontendHost& host;
  FrontendPlatform platform;
  ConnectionProblems& problems;
  /// The node's TLS; null if connections are not encrypted.
  StreamFilters* tls = nullptr;
  /// Null unless the node has an HTTP port or logs slow requests.
  const RequestMeter* meter = nullptr;
  DataService* service = nullptr;
  /// May be null.
  HotKeys* hot_keys = nullptr;
};

/// The memory that one front end may hold for its connections. Beyond it, the largest are closed.
inline std::size_t frontend_budget(const NodeOptions& options) {
  return std::max(options.protocol.admission.in_flight_bytes_max / 4, options.frontend_bytes_min);
}

/// The port of a bound address.
inline std::uint64_t port_of(const std::string& bound) {
  return std::stoull(bound.substr(bound.rfind(':') + 1));
}

class Frontend {
 public:
  virtual ~Frontend() = default;

  /// Called once. Returns the bound address. Errors: as for Transport::listen().
  virtual Result<std::string> listen(const std::string& address, bool any_interface) = 0;
  /// Starts the requests that have arrived, and answers those that have ended. The DataService may
  /// be used only here, and by the coroutines that it resumes.
  virtual void serve() = 0;
  /// Writes buffered output. Called at the end of every turn, after replies have been released.
  virtual void flush() = 0;
  /// Called in every turn, whether a timer is due or not.
  virtual void run_timers(Instant now) = 0;
  /// The node wakes by this time; Instant::far_future() if no timer is set.
  virtual Instant next_timer() const = 0;
  /// Holds the input that is pending, and drops what its clients have abandoned. Called before
  /// serve() in every turn in which the loop is catching up.
  virtual void note_stall(const Stall& stall) = 0;
  /// See UploadTurns::note_spare_time().
  virtual void note_spare_time(Duration time) = 0;
  /// Bytes of unfinished requests and unsent responses.
  virtual std::size_t held_bytes() const = 0;
  /// Adds its counters and gauges; their names begin with "node.".
  virtual void add_to(std::map<std::string, std::uint64_t>& counters) const = 0;
  /// What it tells the front ends of other nodes in each Hello, and what one of them has told.
  virtual void introduce(NodeSettings& /*settings*/) const {}
  virtual void handle_peer_up(const NodeId& /*peer*/, const NodeSettings& /*settings*/) {}
  /// The node is stopping, and goes on serving for a short time while is_draining().
  virtual void begin_stop() {}
  virtual bool is_draining() const { return false; }
  /// Closes the port and its connections.
  virtual void close() = 0;
};

}  // namespace dynakv
