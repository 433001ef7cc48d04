#include "dynakv/adapters/asio/asio_transport.h"

#include <utility>
#include <asio/post.hpp>

#include "dynakv/adapters/asio/asio_transport_parts.h"

namespace dynakv {
namespace {

using asio::ip::tcp;
using ConnectionPtr = std::shared_ptr<AsioConnection>;

}  // namespace

AsioTransport::AsioTransport(AsioReactor& reactor, TransportOptions options,
                             TransportHandler& handler)
    : parts_(std::make_unique<Parts>(*reactor.parts_, options, handler)) {}

// What is still under way on the reactor finds its listener or connection closed.
AsioTransport::~AsioTransport() { close_all(); }

void AsioTransport::set_filters(StreamFilters& filters, Bytes refusal) {
  parts_->filters = &filters;
  parts_->refusal = std::move(refusal);
}

std::optional<ProvenPeer> AsioTransport::proven_peer(ConnectionId id) const {
  const ConnectionPtr& connection = parts_->find(id);
  if (connection == nullptr || connection->filter == nullptr) return std::nullopt;
  return connection->filter->peer();
}

std::string AsioTransport::remote_address(ConnectionId id) const {
  const ConnectionPtr& connection = parts_->find(id);
  return connection == nullptr || !connection->established ? "" : to_address(connection->remote);
}

Result<std::string> AsioTransport::listen(const std::string& address, bool any_interface) {
  const auto parsed = parse_host_port(address);
  if (!parsed) return fail(parsed.error());
  const auto refused = [&](const std::string& why) {
    return fail(ErrorCode::invalid_argument, "cannot listen on " + address + ": " + why);
  };
  asio::error_code error;
  tcp::endpoint endpoint(asio::ip::make_address(parsed->host, error), parsed->port);
  if (error) {
    const auto found = HostResolver::look_up(parsed->host);
    if (!found) return refused(found.error().message);
    endpoint.address(found->front());
  }
  if (!any_interface && !endpoint.address().is_loopback()) {
    return refused(
        "without TLS, anyone on that network could read and change the data; set tls (`dynakv "
        "certs` creates certificates), listen on 127.0.0.1, or allow it with insecure");
  }
  const auto listener = std::make_shared<Parts::Listener>(parts_->reactor.io);
  tcp::acceptor& acceptor = listener->acceptor;
  acceptor.open(endpoint.protocol(), error);
  if (!error) os::allow_rebinding(acceptor.native_handle());
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(tcp::acceptor::max_listen_connections, error);
  if (error == asio::error::no_descriptors) {
    return fail(ErrorCode::overloaded, "cannot listen on " + address + ": " + error.message() +
                                           "; raise the limit (ulimit -n), or close unused files");
  }
  if (error) {
    return refused(error.message() + (error == asio::error::address_in_use
                                          ? "; stop the process that uses the port, or choose "
                                            "another port (0 selects a free one)"
                                          : ""));
  }
  if (parts_->listeners.empty()) parts_->reactor.descriptors.add(*parts_);
  parts_->listeners.push_back(listener);
  parts_->accept(listener);
  return to_address(acceptor.local_endpoint(error));
}

ConnectionId AsioTransport::dial(const std::string& address, ConnectionId caller) {
  const ConnectionPtr connection = parts_->add(tcp::socket(parts_->reactor.io));
  if (const ConnectionPtr& known = parts_->find(caller))
    connection->seen_at = known->remote.address();
  const auto parsed = parse_host_port(address);
  const bool full =
      parts_->open_count - parts_->accepted_count > parts_->options.connection_count_max;
  if (parsed && !full) {
    parts_->connect(connection, *parsed);
    return connection->id;
  }
  const std::string reason = parsed ? "too many connections" : parsed.error().message;
  asio::post(parts_->reactor.io, [parts = parts_.get(), connection, reason] {
    if (connection->open) parts->drop(connection, reason);
  });
  return connection->id;
}

Bytes* AsioTransport::output(ConnectionId id) {
  const ConnectionPtr& connection = parts_->find(id);
  if (connection == nullptr || !connection->established) return nullptr;
  parts_->mark(connection);
  return &connection->output.bytes;
}

void AsioTransport::append_in_parts(ConnectionId id, std::shared_ptr<const Bytes> bytes,
                                    std::size_t part_bytes) {
  if (output(id) == nullptr) return;
  parts_->find(id)->append_in_parts(std::move(bytes), part_bytes);
}

void AsioTransport::limit_system_queue(ConnectionId id, std::size_t bytes) {
  if (const ConnectionPtr& connection = parts_->find(id)) connection->limit_system_queue(bytes);
}

const char* AsioTransport::awaited_by(ConnectionId dial) const {
  const ConnectionPtr& connection = parts_->find(dial);
  if (connection == nullptr || connection->established) return nullptr;
  return parts_->resolver.is_waiting(dial) ? "the name server" : "the TCP connection";
}

Status AsioTransport::check_descriptors(std::size_t peer_connection_count) {
  if (DescriptorBudget::has_room_for_client(peer_connection_count)) return {};
  return fail(ErrorCode::overloaded, DescriptorBudget::describe_shortage());
}

std::size_t AsioTransport::output_bytes(ConnectionId id) const {
  const ConnectionPtr& connection = parts_->find(id);
  return connection == nullptr ? 0 : connection->unsent();
}

std::size_t AsioTransport::output_bytes() const { return parts_->output_bytes; }

void AsioTransport::set_authenticated(ConnectionId id, bool is_authenticated) {
  if (const ConnectionPtr& connection = parts_->find(id)) {
    if (std::exchange(connection->is_authenticated, is_authenticated) == is_authenticated) return;
    is_authenticated ? ++parts_->authenticated_count : --parts_->authenticated_count;
  }
}

bool AsioTransport::evict_unauthenticated() { return parts_->evict_unauthenticated(); }

void AsioTransport::isolate(ConnectionId id, const std::function<void()>& work) {
  try {
    work();
  } catch (const std::exception& thrown) {
    if (const ConnectionPtr connection = parts_->find(id)) {
      return parts_->drop_thrown(connection, thrown.what());
    }
    parts_->reactor.handler.handle_connection_exception("a closed connection", thrown.what());
  }
}

void AsioTransport::close(ConnectionId id) {
  if (const ConnectionPtr connection = parts_->find(id)) parts_->remove(*connection);
}

void AsioTransport::finish(ConnectionId id) {
  if (const ConnectionPtr connection = parts_->find(id)) parts_->finish(*connection);
}

void AsioTransport::close_all() {
  for (const auto& listener : parts_->listeners) listener->close();
  parts_->listeners.clear();
  parts_->reactor.descriptors.remove(*parts_);
  for (std::size_t i = 0; i < parts_->slots.size(); ++i) {
    if (const ConnectionPtr connection = parts_->slots[i]) parts_->remove(*connection);
  }
}

void AsioTransport::set_reading_paused(bool paused) {
  if (parts_->paused == paused) return;
  parts_->paused = paused;
  if (paused) return;
  for (const ConnectionPtr& connection : parts_->slots) {
    if (connection != nullptr && connection->read_held) parts_->read(connection);
  }
}

void AsioTransport::set_reading_paused(ConnectionId id, bool paused) {
  const ConnectionPtr connection = parts_->find(id);
  if (connection == nullptr || std::exchange(connection->paused, paused) == paused) return;
  if (!paused && connection->read_held) parts_->read(connection);
}

bool AsioTransport::is_input_over(ConnectionId id) {
  const ConnectionPtr& connection = parts_->find(id);
  if (connection == nullptr) return true;
  char byte = 0;
  asio::error_code error;
  connection->socket.receive(asio::buffer(&byte, 1), tcp::socket::message_peek, error);
  return error && error != asio::error::would_block;
}

void AsioTransport::flush() {
  // A write that fails tells the handler, which may ask for output of other connections.
  for (std::size_t i = 0; i < parts_->dirty.size(); ++i) {
    const ConnectionPtr connection = parts_->dirty[i];
    connection->dirty = false;
    if (!connection->open) continue;
    parts_->count_output(*connection);
    if (connection->awaits_writable) continue;
    parts_->isolate(connection, [&] { parts_->write(connection); });
  }
  parts_->dirty.clear();
  for (const ConnectionPtr& connection : parts_->unread) {
    if (connection->open) parts_->read(connection);
  }
  parts_->unread.clear();
}

const TransportCounters& AsioTransport::counters() const { return parts_->counters; }
std::size_t AsioTransport::connection_count() const { return parts_->open_count; }

}  // namespace dynakv
