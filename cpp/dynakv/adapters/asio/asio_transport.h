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
#include "dynakv/adapters/transport.h"
#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"

namespace dynakv {

/// Errors: invalid_argument when `address` is not "host:port" or "[v6]:port" with a port in range.
Status validate_address(const std::string& address);

/// The same for an address that somebody dials: it has a real port. Errors: invalid_argument.
Status validate_dialled(const std::string& address);

/// The same for an address that others are told: it is no wildcard either, such as 0.0.0.0, which
/// means another machine to each of them. Errors: invalid_argument.
Status validate_advertised(const std::string& address);

class AsioTransport final : public Transport {
 public:
  AsioTransport(AsioReactor& reactor, TransportOptions options, TransportHandler& handler);
  ~AsioTransport() override;
  AsioTransport(const AsioTransport&) = delete;
  AsioTransport& operator=(const AsioTransport&) = delete;

  /// Starts a connection; handle_open or handle_closed follows, never during this call. Returns
  /// nothing when too many connections are open (handle_closed reports invalid addresses).
  /// `caller` is a connection from the same machine. If `address` has a host name, the caller's IP
  /// address is tried after those of the name, which may be out of date.
  ConnectionId dial(const std::string& address, ConnectionId caller = {});
  /// Sends bytes that output() may pass at each multiple of `part_bytes`, after those that were
  /// given here before. Several connections may share them.
  void append_in_parts(ConnectionId connection, std::shared_ptr<const Bytes> bytes,
                       std::size_t part_bytes);
  /// The operating system takes more output only while it holds fewer unsent bytes than these.
  /// Otherwise it buffers megabytes, which nothing can pass.
  void limit_system_queue(ConnectionId connection, std::size_t bytes);
  /// What a connection that is not open yet is waiting for; null if it is open.
  const char* awaited_by(ConnectionId dial) const;
  /// Errors: overloaded, if a client would take the descriptors that these connections need.
  static Status check_descriptors(std::size_t peer_connection_count);
  /// While true, nothing is read from any connection: the senders feel it.
  void set_reading_paused(bool paused);

  void set_filters(StreamFilters& filters, Bytes refusal) override;
  std::optional<ProvenPeer> proven_peer(ConnectionId connection) const override;
  std::string remote_address(ConnectionId connection) const override;
  Result<std::string> listen(const std::string& address, bool any_interface) override;
  Bytes* output(ConnectionId connection) override;
  std::size_t output_bytes(ConnectionId connection) const override;
  std::size_t output_bytes() const override;
  void set_authenticated(ConnectionId connection, bool is_authenticated) override;
  bool evict_unauthenticated() override;
  void isolate(ConnectionId connection, const std::function<void()>& work) override;
  void close(ConnectionId connection) override;
  void finish(ConnectionId connection) override;
  void close_all() override;
  void set_reading_paused(ConnectionId connection, bool paused) override;
  bool is_input_over(ConnectionId connection) override;
  void flush() override;
  const TransportCounters& counters() const override;
  std::size_t connection_count() const override;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace dynakv
