// One socket with its buffers, for asio_transport.
//
// The input buffer starts small and grows only once the other side has sent more than a stranger
// may (I26); the output buffer goes back to the system after a burst.
// With a filter, the output is sealed piece by piece: what is sealed goes first, then the output,
// and then what waits in parts.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "dynakv/adapters/asio/asio_dial.h"
#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/adapters/stream_filter.h"

namespace dynakv {

/// Bytes on their way to a socket.
class SocketOutput {
 public:
  /// What was not taken yet.
  BytesView waiting() const { return BytesView(bytes).substr(taken_); }
  /// The system has the first `count` of these. Gives memory back after a burst.
  void take(std::size_t count);

  /// To be appended to.
  Bytes bytes;
  /// An empty buffer with a larger capacity is freed.
  std::size_t kept_bytes_max = 1u << 20;

 private:
  std::size_t taken_ = 0;
};

class AsioConnection {
 public:
  AsioConnection(asio::ip::tcp::socket open_socket, ConnectionId connection_id)
      : socket(std::move(open_socket)),
        stall(socket.get_executor()),
        id(connection_id),
        input_(kInputBytesFirst) {}

  /// No delay, non-blocking, and an end to connections whose other side has vanished.
  void configure(const TransportOptions& options);

  /// Writes once, as much as the system takes. False when the connection has failed.
  bool write_once(TransportCounters& counters, asio::error_code& error);

  asio::mutable_buffer input() { return asio::buffer(input_); }
  BytesView received(std::size_t size) const { return {input_.data(), size}; }
  bool filled(std::size_t size) const { return size == input_.size(); }
  void grow_input(std::size_t received_total);

  void append_in_parts(std::shared_ptr<const Bytes> bytes, std::size_t part_bytes);
  /// Puts the next parts behind the output, until enough is there.
  void take_part();
  /// The system has taken all other output.
  bool has_only_parts() const { return bytes_in_parts_ != 0 && unsent() == bytes_in_parts_; }
  /// See AsioTransport::limit_system_queue().
  void limit_system_queue(std::size_t bytes);

  std::size_t unsent() const {
    return sealed_.waiting().size() + output.waiting().size() + bytes_in_parts_;
  }
  /// Some of that may be written now.
  bool can_write() const {
    const bool is_ready = filter == nullptr || filter->is_ready();
    return is_ready ? unsent() > 0 : !sealed_.waiting().empty();
  }
  /// Bytes that the system took and the other side has not.
  std::size_t unacknowledged();

  asio::ip::tcp::socket socket;
  /// While the socket is being connected.
  std::weak_ptr<AsioDial> dial;
  /// Of a dial: where its target has just called from.
  std::optional<asio::ip::address> seen_at;
  /// Kept for the log: the system forgets it when the other side resets the connection.
  asio::ip::tcp::endpoint remote;
  /// Runs while output waits for the other side.
  asio::steady_timer stall;
  /// Of unacknowledged(), when the stall timer was set.
  std::size_t unacknowledged_before = 0;
  /// Of `bytes_read`, at the same time.
  std::size_t bytes_read_before = 0;
  const std::chrono::steady_clock::time_point opened_at = std::chrono::steady_clock::now();
  const ConnectionId id;
  /// Null: bytes go as they are.
  std::unique_ptr<StreamFilter> filter;
  SocketOutput output;
  std::size_t bytes_read = 0;
  /// False once it was dropped; handlers that come later do nothing.
  bool open = true;
  /// Connected: may read and write.
  bool established = false;
  bool dirty = false;
  bool awaits_writable = false;
  /// The system did not take all of the output yet.
  bool has_backlog = false;
  /// Its part of what all connections have to send.
  std::size_t counted_output = 0;
  bool accepted = false;
  /// See AsioTransport::set_authenticated().
  bool is_authenticated = false;
  /// No read is under way, because reading is paused or too much output waits.
  bool read_held = false;
  /// The driver has paused reading from this connection.
  bool paused = false;

 private:
  static constexpr std::size_t kInputBytesFirst = 4u << 10;
  static constexpr std::size_t kInputBytesMax = 64u << 10;
  static constexpr std::size_t kStrangerBytesMax = 16u << 10;
  /// Sealed at a time: more would only wait in memory twice.
  static constexpr std::size_t kSealedBytesMax = 256u << 10;

  struct InParts {
    std::shared_ptr<const Bytes> bytes;
    std::size_t part_bytes = 0;
    std::size_t taken = 0;
  };

  void seal();

  std::vector<char> input_;
  SocketOutput sealed_;
  std::deque<InParts> in_parts_;
  std::size_t bytes_in_parts_ = 0;
};

}  // namespace dynakv
