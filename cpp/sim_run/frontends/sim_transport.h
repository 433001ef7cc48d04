// The connections of a simulated port: what the front ends get in place of sockets.
//
// It has no TLS and no limit on connections. It has no stall timeout either, because every
// simulated client eventually reads or disconnects.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "dynakv/adapters/transport.h"

namespace dynakv::frontend_sim {

/// One connection, shared by its two sides. Each side calls the other's `wake` after a change.
struct SimSocket {
  enum class End : std::uint8_t {
    none,
    /// The server has closed it in order.
    finished,
    /// Either side has dropped it, or the server's process has ended.
    reset,
  };

  /// Sent, and not read yet.
  Bytes to_server;
  Bytes to_client;
  /// The capacity of `to_client`.
  std::size_t window_bytes = 0;
  /// The client sends nothing more.
  bool has_ended_input = false;
  End end = End::none;
  /// While it was open, its node has missed a member or seen a move, so it may be shed.
  bool has_seen_trouble = false;
  std::size_t bytes_read_by_server = 0;
  /// The most output that has waited in the server.
  std::size_t peak_output_bytes = 0;
  std::function<void()> wake_client;
  std::function<void()> wake_server;
};

class SimTransport final : public Transport {
 public:
  /// `on_exception` is told when serving a connection throws.
  SimTransport(const TransportOptions& options, TransportHandler& handler,
               std::function<void(const std::string&)> on_exception)
      : options_(options), handler_(handler), on_exception_(std::move(on_exception)) {}
  ~SimTransport() override { close_all(); }

  const std::string& address() const { return address_; }
  /// The handler hears of it in the next poll().
  void accept(std::shared_ptr<SimSocket> socket);
  /// Tells the handler what the clients have done, as a turn of the reactor does.
  void poll();
  /// Whether poll() has something to do.
  bool has_input() const;
  /// Connections that the handler has dropped with close().
  std::uint64_t dropped_count() const { return dropped_count_; }
  std::size_t count_with_output() const;

  void set_filters(StreamFilters& filters, Bytes refusal) override;
  std::optional<ProvenPeer> proven_peer(ConnectionId) const override { return std::nullopt; }
  std::string remote_address(ConnectionId connection) const override;
  Result<std::string> listen(const std::string& address, bool) override {
    return address_ = address;
  }
  Bytes* output(ConnectionId connection) override;
  std::size_t output_bytes(ConnectionId connection) const override;
  std::size_t output_bytes() const override;
  void set_authenticated(ConnectionId, bool) override {}
  bool evict_unauthenticated() override { return false; }
  void isolate(ConnectionId connection, const std::function<void()>& work) override;
  void close(ConnectionId connection) override;
  void finish(ConnectionId connection) override;
  void close_all() override;
  void set_reading_paused(ConnectionId connection, bool paused) override;
  /// Its clients end their input early on purpose, and await all replies.
  bool is_input_over(ConnectionId) override { return false; }
  void flush() override;
  const TransportCounters& counters() const override { return counters_; }
  std::size_t connection_count() const override { return connections_.size(); }

 private:
  struct Connection {
    std::shared_ptr<SimSocket> socket;
    Bytes output;
    bool is_announced = false;
    bool is_paused = false;
    bool has_read_all = false;
  };

  bool has_input(const Connection& connection) const;
  /// Tells the handler of one event.
  void deliver(ConnectionId id, Connection& connection);
  static void write(Connection& connection);
  /// False if it was gone already.
  bool remove(ConnectionId id, SimSocket::End end);

  TransportOptions options_;
  TransportHandler& handler_;
  std::function<void(const std::string&)> on_exception_;
  std::string address_;
  std::map<ConnectionId, Connection> connections_;
  TransportCounters counters_;
  std::uint64_t dropped_count_ = 0;
};

}  // namespace dynakv::frontend_sim
