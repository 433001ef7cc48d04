// The inside of AsioTransport: what happens on its sockets.
//
// Handlers keep their connection alive; `open` tells them when it was dropped in the meantime. A
// connection's id is its slot's index and the number of the connection, so ids never come back.
#pragma once

#include <exception>
#include <memory>
#include <string>
#include <utility>
#include <vector>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "dynakv/adapters/asio/asio_address.h"
#include "dynakv/adapters/asio/asio_connection.h"
#include "dynakv/adapters/asio/asio_reactor_parts.h"
#include "dynakv/adapters/asio/asio_resolver.h"
#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/adapters/system/os.h"

namespace dynakv {

struct AsioTransport::Parts final : ConnectionPool {
  using Ptr = std::shared_ptr<AsioConnection>;
  using tcp = asio::ip::tcp;

  Parts(AsioReactor::Parts& on_reactor, TransportOptions transport_options,
        TransportHandler& transport_handler)
      : reactor(on_reactor), options(transport_options), handler(transport_handler) {}

  /// Handlers keep it alive, and do nothing once it is closed.
  struct Listener {
    explicit Listener(asio::io_context& io) : acceptor(io), pause(io) {}

    void close() {
      asio::error_code ignored;
      if (acceptor.is_open()) os::stop_listening(acceptor.native_handle());
      acceptor.close(ignored);
      pause.cancel();
    }

    tcp::acceptor acceptor;
    /// Until the next try, after a failed one.
    asio::steady_timer pause;
  };
  using ListenerPtr = std::shared_ptr<Listener>;

  static std::uint32_t index_of(ConnectionId id) {
    return static_cast<std::uint32_t>(static_cast<std::uint64_t>(id));
  }
  /// Null when it is closed. Valid until a connection is added or removed.
  const Ptr& find(ConnectionId id) const {
    static const Ptr kNone;
    const std::uint32_t index = index_of(id);
    const bool is_there = index < slots.size() && slots[index] != nullptr && slots[index]->id == id;
    return is_there ? slots[index] : kNone;
  }
  const std::vector<Ptr>& connections() const override { return slots; }
  bool serves_peers() const override { return options.serves_peers; }
  void evict(const Ptr& connection, const std::string& reason) override;
  /// A dialled connection's exceptions pass: this side has chosen the other one.
  template <typename Work>
  void isolate(const Ptr& connection, const Work& work) {
    try {
      work();
    } catch (const std::exception& thrown) {
      if (!connection->accepted) throw;
      drop_thrown(connection, thrown.what());
    }
  }
  void drop_thrown(const Ptr& connection, const std::string& what);
  /// Why a socket that was just accepted cannot be kept; empty if it can. May evict another one.
  std::string make_room();
  void refuse_full(tcp::socket& socket, const std::string& reason);
  Ptr add(tcp::socket socket);
  void remove(AsioConnection& connection);
  void drop(const Ptr& connection, const std::string& reason);
  /// The same for a dial. It finds out whether the true cause is a lack of file descriptors.
  void drop_dial(const Ptr& connection, const std::string& reason);
  /// Ends a connection whose filter has failed, after its last words.
  void drop_filtered(AsioConnection& connection, const std::string& reason);
  /// The next flush() writes it.
  void mark(const Ptr& connection) {
    if (!std::exchange(connection->dirty, true)) dirty.push_back(connection);
  }
  /// See AsioTransport::finish().
  void finish(AsioConnection& connection);
  /// It is connected: tells the handler, and reads.
  void begin(const Ptr& connection);
  /// Gives the other side time from now on to take some of the output.
  void watch(const Ptr& connection);

  void accept(const ListenerPtr& listener);
  void handle_accepted(const ListenerPtr& listener, const asio::error_code& error,
                       tcp::socket socket);
  void connect(const Ptr& connection, const HostPort& target);
  void connect_to(ConnectionId id, const Result<HostResolver::Addresses>& addresses);
  void read(const Ptr& connection);
  /// More waits to be sent than a connection that is read may have.
  bool is_behind(const AsioConnection& connection) const {
    return connection.accepted && connection.unsent() > options.unread_output_bytes_max;
  }
  void handle_read(const Ptr& connection, asio::error_code error, std::size_t size);
  bool deliver(const Ptr& connection, std::size_t size);
  /// The same through the connection's filter.
  void open(const Ptr& connection, BytesView received);
  void refuse_unfiltered(const Ptr& connection, std::size_t received_bytes);
  void write(const Ptr& connection);
  void count_output(AsioConnection& connection);

  AsioReactor::Parts& reactor;
  const TransportOptions options;
  TransportHandler& handler;
  /// Null: bytes go as they are.
  StreamFilters* filters = nullptr;
  Bytes refusal;
  /// What a filter has opened last; reused.
  Bytes opened;
  std::vector<ListenerPtr> listeners;
  HostResolver resolver{reactor.io, std::bind_front(&Parts::connect_to, this)};
  std::vector<Ptr> slots;
  std::vector<std::uint32_t> free_slots;
  std::uint64_t generation = 0;
  std::size_t open_count = 0;
  std::size_t accepted_count = 0;
  std::size_t authenticated_count = 0;
  /// What waits to be sent on all connections.
  std::size_t output_bytes = 0;
  std::vector<Ptr> dirty;
  /// The next flush() goes on to read them: Asio tries at once, mostly in vain, and the answers
  /// would wait for that.
  std::vector<Ptr> unread;
  bool paused = false;
  TransportCounters counters;
};

}  // namespace dynakv
