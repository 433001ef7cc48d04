// The connections of one door on a reactor: listeners, dials, and connections that carry bytes.
//
// It knows nothing of messages: it hands over the bytes that were read and takes the bytes to
// write. A turn of the reactor handles everything that is ready and is ended by flush(), which
// writes each connection once. So the driver gets its inputs in steps, and no message costs a
// system call of its own (PERFORMANCE §2.1). With a filter such as TLS, bytes pass it where they
// leave (AsioConnection::seal) and where they come (Parts::open).
//
// Invariant 1: connection ids are never used again; every call with the id of a connection that is
// gone does nothing. Invariant 2: input per turn, connections and the age of an unfinished dial are
// bounded (I23). Output is the driver's to bound: it is told how much waits. A connection that was
// accepted is not read while much waits on it, so who asks for more than it reads is slowed down
// (B48); one that was dialled is always read, so that two sides never wait for each other. Only a
// connection on which nothing moves is closed. Invariant 3: for each connection the handler hears
// opened once, before anything else, and closed at most once, after everything else; it does not
// hear of closes that the driver asked for. Asio's errors end here.
// Invariant 4: a std::exception from the handler or the filter of an accepted connection closes
// that connection only. Invariant 5: accepted connections leave file descriptors free
// (asio_descriptors.h).
//
// Threads: those of its reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "dynakv/adapters/asio/asio_reactor.h"
#include "dynakv/adapters/stream_filter.h"
#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"

namespace dynakv {

enum class ConnectionId : std::uint64_t {};

struct TransportOptions {
  /// Open and dialling connections; beyond it, an accepted one displaces an unauthenticated one,
  /// or is closed at once. Dials count only against each other.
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

/// Errors: invalid_argument when `address` is not "host:port" or "[v6]:port" with a port in range.
Status validate_address(const std::string& address);

/// The same for an address that somebody dials: it has a real port. Errors: invalid_argument.
Status validate_dialled(const std::string& address);

/// The same for an address that others are told: it is no wildcard either, such as 0.0.0.0, which
/// means another machine to each of them. Errors: invalid_argument.
Status validate_advertised(const std::string& address);

class AsioTransport {
 public:
  AsioTransport(AsioReactor& reactor, TransportOptions options, TransportHandler& handler);
  ~AsioTransport();
  AsioTransport(const AsioTransport&) = delete;
  AsioTransport& operator=(const AsioTransport&) = delete;

  /// All connections from now on pass filters of these, which outlive the transport. Who is
  /// accepted and speaks without one is sent `refusal`, unless that is longer than what was
  /// received.
  void set_filters(StreamFilters& filters, Bytes refusal);
  /// Who the other side of a connection has proven to be; nothing without a filter.
  std::optional<ProvenPeer> proven_peer(ConnectionId connection) const;
  /// "host:port" of the other side; empty when the connection is not established.
  std::string remote_address(ConnectionId connection) const;

  /// Listens on `address` too; port 0 takes a free one. Returns where it listens, with the real
  /// port. Host names are resolved here, which may block.
  /// Errors: invalid_argument: malformed, unknown, in use, not loopback without `any_interface`.
  Result<std::string> listen(const std::string& address, bool any_interface);

  /// Starts a connection; handle_open or handle_closed follows, never during this call. Returns
  /// nothing when too many connections are open (handle_closed reports invalid addresses).
  ConnectionId dial(const std::string& address);

  /// Where to append what is to be sent at the next flush(); nullptr when the connection is gone.
  /// Valid until the driver's next call of another function.
  Bytes* output(ConnectionId connection);
  /// Sends bytes that output() may pass at each multiple of `part_bytes`, after those that were
  /// given here before. Several connections may share them.
  void append_in_parts(ConnectionId connection, std::shared_ptr<const Bytes> bytes,
                       std::size_t part_bytes);
  /// Bytes that wait to be sent; 0 when the connection is gone.
  std::size_t output_bytes(ConnectionId connection) const;
  /// The same for all connections together, as of the last flush().
  std::size_t output_bytes() const;

  /// An accepted connection starts as unauthenticated. Such connections are closed first when
  /// connections or descriptors run short.
  void set_authenticated(ConnectionId connection, bool is_authenticated);
  /// Closes the oldest of them, unless it is very new, and tells the handler. False if none was.
  bool evict_unauthenticated();
  /// Runs work for a connection outside the handler's calls. If it throws a std::exception, the
  /// connection is closed and the handler is told.
  void isolate(ConnectionId connection, const std::function<void()>& work);

  /// Drops the connection and its output.
  void close(ConnectionId connection);
  /// Tries once more to send the output, then drops the connection. Nothing more is read from it.
  void finish(ConnectionId connection);

  /// Stops listening and drops every connection, without telling the handler.
  void close_all();

  /// While true, nothing is read from any connection: the senders feel it.
  void set_reading_paused(bool paused);
  /// The same for one connection. One read that is under way may still be delivered.
  void set_reading_paused(ConnectionId connection, bool paused);

  /// One write for each connection with output.
  void flush();

  const TransportCounters& counters() const;
  std::size_t connection_count() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace dynakv
