// A front end serves one client protocol on a port of its own, beside the node's native port. The
// node holds its front ends in a list (frontends.h) and drives them all through this interface.
//
// Threads: every call in both directions is made on the node's thread, or before it starts.
#pragma once

#include <string>

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/node/net/connection_problems.h"
#include "dynakv/node/observe/node_status.h"
#include "dynakv/node/observe/request_meter.h"
#include "dynakv/node/support/mailbox.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/core/local_requests.h"

namespace dynakv {

class NodeCore;

/// What a node offers to its front ends. Available from the first turn of the reactor on.
class FrontendHost {
 public:
  virtual ~FrontendHost() = default;

  virtual const NodeCore& core() const = 0;
  virtual NodeStatus status() const = 0;
  /// See Node::submit(). It checks no rights: the front end must (protocol/messages/rights.h).
  virtual void submit(LocalRequest request, LocalDone done) = 0;
  /// Runs the task in a later turn, or with `running` false if the node ends first.
  virtual void post(Mailbox::Task task) = 0;
};

/// What a front end is built from. The referents outlive it.
struct FrontendContext {
  const NodeOptions& options;
  /// The advertised address of the native port.
  const std::string& node_address;
  FrontendHost& host;
  AsioReactor& reactor;
  ConnectionProblems& problems;
  /// The node's TLS; null if connections are not encrypted.
  StreamFilters* tls = nullptr;
  /// Null unless the node has an HTTP port or logs slow requests.
  const RequestMeter* meter = nullptr;
};

class Frontend {
 public:
  virtual ~Frontend() = default;

  /// Called once. Returns the bound address. Errors: as for AsioTransport::listen().
  virtual Result<std::string> listen(const std::string& address, bool any_interface) = 0;
  /// Writes buffered output. Called at the end of every turn, after replies have been released.
  virtual void flush() = 0;
  /// Called in every turn, whether a timer is due or not.
  virtual void run_timers(Instant now) = 0;
  /// The node wakes by this time; Instant::far_future() if no timer is set.
  virtual Instant next_timer() const = 0;
  /// Closes the port and its connections. Pending submit() callbacks and posted tasks may still
  /// be called afterwards.
  virtual void close() = 0;
};

}  // namespace dynakv
