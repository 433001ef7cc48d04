#include "sim_run/frontends/sim_transport.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "dynakv/base/check.h"

namespace dynakv::frontend_sim {

void SimTransport::accept(std::shared_ptr<SimSocket> socket) {
  connections_.emplace(ConnectionId{++counters_.accepted}, Connection{std::move(socket)});
}

bool SimTransport::has_input(const Connection& connection) const {
  const SimSocket& socket = *connection.socket;
  if (!connection.is_announced || socket.end == SimSocket::End::reset) return true;
  if (connection.is_paused || connection.output.size() > options_.unread_output_bytes_max) {
    return false;
  }
  return !socket.to_server.empty() || (socket.has_ended_input && !connection.has_read_all);
}

bool SimTransport::has_input() const {
  return std::ranges::any_of(connections_,
                             [this](const auto& entry) { return has_input(entry.second); });
}

void SimTransport::poll() {
  // The handler may close any connection.
  for (auto at = connections_.begin(); at != connections_.end();) {
    const ConnectionId id = at->first;
    if (has_input(at->second)) {
      isolate(id, [&] { deliver(id, at->second); });
      at = connections_.lower_bound(id);
    } else {
      ++at;
    }
  }
}

void SimTransport::deliver(ConnectionId id, Connection& connection) {
  SimSocket& socket = *connection.socket;
  if (!std::exchange(connection.is_announced, true)) return handler_.handle_open(id, false);
  if (socket.end == SimSocket::End::reset) {
    remove(id, SimSocket::End::reset);
    return handler_.handle_closed(id, "connection reset by peer");
  }
  if (!socket.to_server.empty()) {
    const Bytes received = std::exchange(socket.to_server, {});
    socket.bytes_read_by_server += received.size();
    return handler_.handle_bytes(id, received);
  }
  connection.has_read_all = true;
  if (!handler_.handle_end_of_input(id) && remove(id, SimSocket::End::reset)) {
    handler_.handle_closed(id, "end of file");
  }
}

void SimTransport::isolate(ConnectionId connection, const std::function<void()>& work) {
  try {
    work();
  } catch (const std::exception& thrown) {
    on_exception_(thrown.what());
    if (remove(connection, SimSocket::End::reset)) {
      handler_.handle_closed(connection, thrown.what());
    }
  }
}

void SimTransport::set_filters(StreamFilters&, Bytes) {
  check_failed(__FILE_NAME__, __LINE__, "simulated connections have no TLS");
}

std::string SimTransport::remote_address(ConnectionId connection) const {
  if (!connections_.contains(connection)) return {};
  return "client:" + std::to_string(static_cast<std::uint64_t>(connection));
}

Bytes* SimTransport::output(ConnectionId connection) {
  const auto found = connections_.find(connection);
  return found != connections_.end() ? &found->second.output : nullptr;
}

std::size_t SimTransport::output_bytes(ConnectionId connection) const {
  const auto found = connections_.find(connection);
  return found != connections_.end() ? found->second.output.size() : 0;
}

std::size_t SimTransport::output_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [id, connection] : connections_) bytes += connection.output.size();
  return bytes;
}

std::size_t SimTransport::count_with_output() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      connections_, [](const auto& entry) { return !entry.second.output.empty(); }));
}

void SimTransport::set_reading_paused(ConnectionId connection, bool paused) {
  const auto found = connections_.find(connection);
  if (found != connections_.end()) found->second.is_paused = paused;
}

void SimTransport::write(Connection& connection) {
  SimSocket& socket = *connection.socket;
  socket.peak_output_bytes = std::max(socket.peak_output_bytes, connection.output.size());
  const std::size_t count =
      std::min(connection.output.size(), socket.window_bytes - socket.to_client.size());
  if (count == 0 || socket.end != SimSocket::End::none) return;
  socket.to_client.append(connection.output, 0, count);
  connection.output.erase(0, count);
  socket.wake_client();
}

void SimTransport::flush() {
  for (auto& [id, connection] : connections_) write(connection);
}

bool SimTransport::remove(ConnectionId id, SimSocket::End end) {
  const auto removed = connections_.extract(id);
  if (!removed) return false;
  SimSocket& socket = *removed.mapped().socket;
  if (socket.end == SimSocket::End::none) socket.end = end;
  socket.wake_server = [] {};
  socket.wake_client();
  return true;
}

void SimTransport::close(ConnectionId connection) {
  if (remove(connection, SimSocket::End::reset)) ++dropped_count_;
}

void SimTransport::finish(ConnectionId connection) {
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return;
  write(found->second);
  remove(connection, SimSocket::End::finished);
}

void SimTransport::close_all() {
  while (!connections_.empty()) remove(connections_.begin()->first, SimSocket::End::reset);
}

}  // namespace dynakv::frontend_sim
