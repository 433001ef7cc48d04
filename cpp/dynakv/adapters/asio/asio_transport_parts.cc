#include "dynakv/adapters/asio/asio_transport_parts.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "dynakv/adapters/system/os.h"

namespace dynakv {
namespace {

using asio::ip::tcp;
using ConnectionPtr = std::shared_ptr<AsioConnection>;

/// Pause after a failed accept: with no file handles left, the next one fails at once too.
constexpr std::chrono::milliseconds kAcceptPause{100};
/// Small parts are written one after the other, until this much has gone.
constexpr std::size_t kWriteBytesMax = 256u << 10;

bool is_shortage(const asio::error_code& error) {
  return error == asio::error::no_descriptors || error == asio::error::no_buffer_space ||
         error == asio::error::no_memory ||
         error == asio::error_code(ENFILE, asio::system_category());
}

std::string describe_shortage(const asio::error_code& error) {
  if (error != asio::error::no_descriptors) return error.message();
  return error.message() + "; the process has run out of file descriptors (limit " +
         std::to_string(os::descriptor_limit()) +
         "); raise the limit with ulimit -n or LimitNOFILE";
}

}  // namespace

ConnectionPtr AsioTransport::Parts::add(tcp::socket socket) {
  if (free_slots.empty()) {
    free_slots.push_back(static_cast<std::uint32_t>(slots.size()));
    slots.emplace_back();
  }
  const std::uint32_t index = free_slots.back();
  free_slots.pop_back();
  const auto id = static_cast<ConnectionId>((++generation << 32) | index);
  slots[index] = std::make_shared<AsioConnection>(std::move(socket), id);
  ++open_count;
  return slots[index];
}

void AsioTransport::Parts::remove(AsioConnection& connection) {
  connection.open = false;
  count_output(connection);
  asio::error_code ignored;
  // A forked child has a copy of the socket, which would keep the connection open.
  connection.socket.shutdown(tcp::socket::shutdown_send, ignored);
  connection.socket.close(ignored);
  connection.stall.cancel();
  --open_count;
  if (connection.accepted) --accepted_count;
  if (connection.is_authenticated) --authenticated_count;
  resolver.cancel(connection.id);
  if (const auto dial = connection.dial.lock()) dial->cancel();
  const std::uint32_t index = index_of(connection.id);
  free_slots.push_back(index);
  slots[index] = nullptr;  // last: it may own the connection
}

void AsioTransport::Parts::drop(const ConnectionPtr& connection, const std::string& reason) {
  const ConnectionPtr kept = connection;
  remove(*kept);
  handler.handle_closed(kept->id, reason);
}

void AsioTransport::Parts::drop_thrown(const ConnectionPtr& connection, const std::string& what) {
  reactor.handler.handle_connection_exception(to_address(connection->remote), what);
  if (connection->open) drop(connection, "internal error: " + what);
}

void AsioTransport::Parts::evict(const ConnectionPtr& connection, const std::string& reason) {
  handler.handle_resource_shortage(reason);
  isolate(connection, [&] { drop(connection, reason); });
}

void AsioTransport::Parts::drop_dial(const ConnectionPtr& connection, const std::string& reason) {
  // Asio reports a socket that it could not open as an aborted operation, and the resolver reports
  // one as an unknown host.
  asio::error_code error;
  if (!connection->socket.is_open()) connection->socket.open(tcp::v4(), error);
  if (!is_shortage(error)) return drop(connection, reason);
  const std::string shortage = describe_shortage(error);
  handler.handle_resource_shortage("cannot open connections: " + shortage);
  drop(connection, shortage);
}

void AsioTransport::Parts::drop_filtered(AsioConnection& connection, const std::string& reason) {
  finish(connection);
  handler.handle_filter_failed(connection.id, to_address(connection.remote), reason);
  handler.handle_closed(connection.id, reason);
}

void AsioTransport::Parts::finish(AsioConnection& connection) {
  asio::error_code ignored;
  if (connection.established) {
    (void)connection.write_once(counters, ignored);
    connection.socket.shutdown(tcp::socket::shutdown_send, ignored);
    // Bytes left unread would make the system reset the connection, and lose what was just sent.
    for (std::size_t reads = 0; reads < 16 && !ignored; ++reads) {
      connection.socket.read_some(connection.input(), ignored);
    }
  }
  remove(connection);
}

void AsioTransport::Parts::begin(const ConnectionPtr& connection) {
  connection->configure(options);
  if (filters != nullptr) {
    connection->filter = filters->begin(!connection->accepted);
    mark(connection);  // one that dialled speaks first
  }
  handler.handle_open(connection->id, !connection->accepted);
  if (connection->open) read(connection);
}

void AsioTransport::Parts::accept(const ListenerPtr& listener) {
  listener->acceptor.async_accept(
      [this, listener](const asio::error_code& error, tcp::socket socket) {
        if (listener->acceptor.is_open()) handle_accepted(listener, error, std::move(socket));
      });
}

void AsioTransport::Parts::handle_accepted(const ListenerPtr& listener,
                                           const asio::error_code& error, tcp::socket socket) {
  if (error && error != asio::error::connection_aborted) {
    if (is_shortage(error)) {
      handler.handle_resource_shortage("cannot accept connections: " + describe_shortage(error));
    }
    listener->pause.expires_after(kAcceptPause);
    listener->pause.async_wait([this, listener](const asio::error_code&) {
      if (listener->acceptor.is_open()) accept(listener);
    });
    return;
  }
  if (error) return accept(listener);
  if (const std::string shortage = make_room(); !shortage.empty()) {
    refuse_full(socket, shortage);
  } else {
    const ConnectionPtr connection = add(std::move(socket));
    ++counters.accepted;
    ++accepted_count;
    connection->accepted = true;
    isolate(connection, [&] { begin(connection); });
  }
  accept(listener);
}

std::string AsioTransport::Parts::make_room() {
  const std::size_t counted = open_count - (options.serves_peers ? authenticated_count : 0);
  const bool is_full = counted >= options.connection_count_max;
  if (!is_full && DescriptorBudget::has_room_for(*this)) return {};
  // The search visits every connection, so it ends the turn.
  reactor.turn_bytes += reactor.options.bytes_max;
  if (is_full ? evict_unauthenticated() : reactor.descriptors.evict_unauthenticated()) return {};
  if (!is_full) return DescriptorBudget::describe_shortage();
  return "the limit of " + std::to_string(options.connection_count_max) +
         (options.serves_peers ? " concurrent handshakes" : " open connections") + " is reached";
}

void AsioTransport::Parts::refuse_full(tcp::socket& socket, const std::string& reason) {
  ++counters.refused_full;
  handler.handle_resource_shortage("cannot accept connections: " + reason);
  if (filters != nullptr || options.full_reply.empty()) return;
  asio::error_code ignored;
  socket.non_blocking(true, ignored);
  socket.write_some(asio::buffer(options.full_reply.data(), options.full_reply.size()), ignored);
}

void AsioTransport::Parts::connect(const ConnectionPtr& connection, const HostPort& target) {
  asio::error_code error;
  const auto numeric = asio::ip::make_address(target.host, error);
  connection->remote.port(target.port);
  if (error) return resolver.resolve(target.host, connection->id);
  connection->seen_at.reset();
  connect_to(connection->id, HostResolver::Addresses{numeric});
}

void AsioTransport::Parts::connect_to(ConnectionId id,
                                      const Result<HostResolver::Addresses>& addresses) {
  const ConnectionPtr connection = find(id);
  if (!addresses) return drop_dial(connection, addresses.error().message);
  std::vector<tcp::endpoint> endpoints;
  for (const auto& address : *addresses) endpoints.emplace_back(address, connection->remote.port());
  if (connection->seen_at && std::ranges::count(*addresses, *connection->seen_at) == 0) {
    endpoints.emplace_back(*connection->seen_at, connection->remote.port());
  }
  const auto end = [this, connection](const asio::error_code& error, tcp::socket socket) {
    connection->socket = std::move(socket);
    error ? drop_dial(connection, error.message()) : begin(connection);
  };
  const auto dial = std::make_shared<AsioDial>(reactor.io, std::move(endpoints), end);
  connection->dial = dial;
  dial->start();
}

void AsioTransport::Parts::read(const ConnectionPtr& connection) {
  const bool is_held = is_behind(*connection);
  if (is_held) ++counters.reads_held;
  connection->read_held = paused || connection->paused || is_held;
  if (connection->read_held) return;
  connection->socket.async_read_some(
      connection->input(), [this, connection](const asio::error_code& error, std::size_t size) {
        if (connection->open) isolate(connection, [&] { handle_read(connection, error, size); });
      });
}

bool AsioTransport::Parts::deliver(const ConnectionPtr& connection, std::size_t size) {
  ++counters.reads;
  counters.bytes_read += size;
  connection->bytes_read += size;
  reactor.turn_bytes += size;
  if (connection->filter == nullptr) {
    handler.handle_bytes(connection->id, connection->received(size));
  } else {
    open(connection, connection->received(size));
  }
  return connection->open;
}

void AsioTransport::Parts::open(const ConnectionPtr& connection, BytesView received) {
  const bool is_first = connection->bytes_read == received.size();
  if (is_first && !filters->may_begin_with(received.front())) {
    return refuse_unfiltered(connection, received.size());
  }
  const bool was_ready = connection->filter->is_ready();
  opened.clear();
  const Status result = connection->filter->open(received, opened);
  // It has something to say, or what waited for it may go now.
  if (!was_ready) mark(connection);
  if (!opened.empty()) handler.handle_bytes(connection->id, opened);
  if (result || !connection->open) return;
  drop_filtered(*connection, result.error().message);
}

void AsioTransport::Parts::refuse_unfiltered(const ConnectionPtr& connection,
                                             std::size_t received_bytes) {
  connection->filter = nullptr;
  connection->output = {};
  if (connection->accepted && refusal.size() <= received_bytes) {
    connection->output.bytes = refusal;
  }
  drop_filtered(*connection, "the peer does not use TLS");
}

void AsioTransport::Parts::handle_read(const ConnectionPtr& connection, asio::error_code error,
                                       std::size_t size) {
  if (error == asio::error::eof && handler.handle_end_of_input(connection->id)) return;
  if (!connection->open) return;
  if (error) {
    return drop(connection,
                error == asio::error::eof ? "connection closed by peer" : error.message());
  }
  if (!deliver(connection, size)) return;
  std::size_t total = size;
  while (connection->filled(size) && total < options.read_bytes_max && !paused &&
         !connection->paused) {
    connection->grow_input(connection->bytes_read);
    size = connection->socket.read_some(connection->input(), error);
    // Whatever the error is, the next asynchronous read meets it too.
    if (error) break;
    if (!deliver(connection, size)) return;
    total += size;
  }
  unread.push_back(connection);
}

void AsioTransport::Parts::watch(const ConnectionPtr& connection) {
  connection->unacknowledged_before = connection->unacknowledged();
  connection->bytes_read_before = connection->bytes_read;
  connection->stall.expires_after(std::chrono::nanoseconds(options.stall_timeout.nanoseconds));
  connection->stall.async_wait([this, connection](const asio::error_code& cancelled) {
    if (cancelled || !connection->open || !connection->has_backlog) return;
    // It may have been set again after it had fired.
    if (connection->stall.expiry() > asio::steady_timer::clock_type::now()) return;
    // The system takes more only once it is rid of megabytes: a slow reader may need longer.
    if (connection->unacknowledged() < connection->unacknowledged_before) return watch(connection);
    if (options.allows_late_readers && connection->bytes_read > connection->bytes_read_before) {
      return watch(connection);
    }
    ++counters.closed_stalled;
    isolate(connection, [&] { drop(connection, "the peer stopped reading from the connection"); });
  });
}

void AsioTransport::Parts::count_output(AsioConnection& connection) {
  const std::size_t now = connection.open ? connection.unsent() : 0;
  output_bytes += now - std::exchange(connection.counted_output, now);
}

void AsioTransport::Parts::write(const ConnectionPtr& connection) {
  asio::error_code error;
  const std::size_t before = connection->unsent();
  bool is_good = true;
  do {
    connection->take_part();
    is_good = connection->write_once(counters, error);
  } while (is_good && connection->has_only_parts() &&
           before < connection->unsent() + kWriteBytesMax);
  count_output(*connection);
  if (!is_good) return drop(connection, error.message());
  if (connection->read_held && !paused &&
      connection->unsent() <= options.unread_output_bytes_max / 2) {
    read(connection);
  }
  const bool is_new = !connection->has_backlog;
  connection->has_backlog = connection->can_write();
  if (!connection->has_backlog) {
    if (!is_new) connection->stall.cancel();
    return;
  }
  if (is_new || connection->unsent() < before) watch(connection);
  connection->awaits_writable = true;
  connection->socket.async_wait(tcp::socket::wait_write,
                                [this, connection](const asio::error_code& failed) {
                                  connection->awaits_writable = false;
                                  if (!connection->open || failed) return;
                                  isolate(connection, [&] { write(connection); });
                                });
}

}  // namespace dynakv
