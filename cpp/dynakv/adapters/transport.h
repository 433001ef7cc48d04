// The connections that one port has accepted, as streams of bytes. A server has sockets behind this
// interface (adapters/asio/asio_transport.h, which states the invariants); the simulator has none.
//
// Threads: one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "dynakv/adapters/stream_filter.h"
#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"

namespace dynakv {

enum class ConnectionId : std::uint64_t {};

struct TransportOptions {
  /// Open and dialling connections; beyond it, an accepted one displaces an unauthenticated one,
  /// or is closed at once. Dials count only against each other. With `serves_peers`,
  /// authenticated ones do not count.
  std::size_t connection_count_max = 4096;
  /// Bytes that wait to be sent on an accepted connection; beyond it, nothing more is read from it
  /// until half of them are gone.
  std::size_t unread_output_bytes_max = 1u << 20;
  /// Output that waits this long while the other side takes not one byte ends the connection.
  Duration stall_timeout = seconds(10);
  /// Bytes read from one connection before the others get their turn.
  std::size_t read_bytes_max = 256u << 10;
  /// The other side may send for any time before it reads: input also restarts `stall_timeout`.
  bool allows_late_readers = false;
  /// The port may use descriptors that front ends may not.
  bool serves_peers = false;
  /// Sent on a connection that is refused for lack of capacity, unless there are filters.
  BytesView full_reply;
};

struct TransportCounters {
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t bytes_read = 0;
  std::uint64_t bytes_written = 0;
  std::uint64_t accepted = 0;
  std::uint64_t refused_full = 0;
  std::uint64_t closed_stalled = 0;
  /// Times that a connection was left unread because of its output.
  std::uint64_t reads_held = 0;
};

class TransportHandler {
 public:
  virtual ~TransportHandler() = default;
  /// A connection was accepted (dialled = false), or a dial has succeeded.
  virtual void handle_open(ConnectionId connection, bool dialled) = 0;
  /// `bytes` are valid during the call only.
  virtual void handle_bytes(ConnectionId connection, BytesView bytes) = 0;
  /// The other side has closed, or a dial or the connection has failed.
  virtual void handle_closed(ConnectionId connection, const std::string& reason) = 0;
  /// The other side will send nothing more. True keeps the connection open for output, until the
  /// driver closes it; otherwise handle_closed follows.
  virtual bool handle_end_of_input(ConnectionId) { return false; }
  /// The filter of a connection with this remote address has failed; handle_closed follows.
  virtual void handle_filter_failed(ConnectionId, const std::string& /*address*/,
                                    const std::string& /*reason*/) {}
  /// A connection could not be accepted or dialled for lack of a local resource, such as file
  /// descriptors.
  virtual void handle_resource_shortage(const std::string& /*reason*/) {}
};

class Transport {
 public:
  virtual ~Transport() = default;

  /// All connections from now on pass filters of these, which outlive the transport. Who is
  /// accepted and speaks without one is sent `refusal`, unless that is longer than what was
  /// received.
  virtual void set_filters(StreamFilters& filters, Bytes refusal) = 0;
  /// Who the other side of a connection has proven to be; nothing without a filter.
  virtual std::optional<ProvenPeer> proven_peer(ConnectionId connection) const = 0;
  /// "host:port" of the other side; empty when the connection is not established.
  virtual std::string remote_address(ConnectionId connection) const = 0;

  /// Listens on `address` too; port 0 takes a free one. Returns where it listens, with the real
  /// port. Host names are resolved here, which may block.
  /// Errors: invalid_argument: malformed, unknown, in use, not loopback without `any_interface`.
  virtual Result<std::string> listen(const std::string& address, bool any_interface) = 0;

  /// Where to append what is to be sent at the next flush(); nullptr when the connection is gone.
  /// Valid until the driver's next call of another function.
  virtual Bytes* output(ConnectionId connection) = 0;
  /// Bytes that wait to be sent; 0 when the connection is gone.
  virtual std::size_t output_bytes(ConnectionId connection) const = 0;
  /// The same for all connections together, as of the last flush().
  virtual std::size_t output_bytes() const = 0;

  /// An accepted connection starts as unauthenticated. Such connections are closed first when
  /// connections or descriptors run short.
  virtual void set_authenticated(ConnectionId connection, bool is_authenticated) = 0;
  /// Closes the oldest of them, unless it is very new, and tells the handler. False if none was.
  virtual bool evict_unauthenticated() = 0;
  /// Runs work for a connection outside the handler's calls. If it throws a std::exception, the
  /// connection is closed and the handler is told.
  virtual void isolate(ConnectionId connection, const std::function<void()>& work) = 0;

  /// Drops the connection and its output.
  virtual void close(ConnectionId connection) = 0;
  /// Tries once more to send the output, then drops the connection. Nothing more is read from it.
  virtual void finish(ConnectionId connection) = 0;
  /// Stops listening and drops every connection, without telling the handler.
  virtual void close_all() = 0;

  /// While true, nothing is read from the connection. One read that is under way may still be
  /// delivered.
  virtual void set_reading_paused(ConnectionId connection, bool paused) = 0;
  /// During handle_bytes(): whether the other side has closed after sending these bytes.
  virtual bool is_input_over(ConnectionId connection) = 0;

  /// One write for each connection with output.
  virtual void flush() = 0;

  virtual const TransportCounters& counters() const = 0;
  virtual std::size_t connection_count() const = 0;
};

}  // namespace dynakv
