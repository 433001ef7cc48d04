#include "dynakv/adapters/asio/asio_connection.h"

#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <asio/buffer.hpp>
#include <asio/error.hpp>

namespace dynakv {
namespace {

/// A front end has thousands of idle connections, and its budget counts only unsent bytes.
constexpr std::size_t kFrontendOutputKeptBytes = 16u << 10;
/// Sent bytes kept before the rest is moved to the front. No more is ever moved than was sent, so
/// sending takes linear time.
constexpr std::size_t kCompactBytes = 256u << 10;

void set_number(int socket, int level, int name, int value) {
  // A missing option costs only how soon a vanished peer is noticed.
  (void)::setsockopt(socket, level, name, &value, sizeof(value));
}

}  // namespace

void AsioConnection::configure(const TransportOptions& options) {
  asio::error_code ignored;
  remote = socket.remote_endpoint(ignored);
  socket.non_blocking(true, ignored);
  socket.set_option(asio::ip::tcp::no_delay(true), ignored);
  const int handle = socket.native_handle();
  set_number(handle, SOL_SOCKET, SO_KEEPALIVE, 1);
#ifdef __linux__
  set_number(handle, IPPROTO_TCP, TCP_KEEPIDLE, 5);   // seconds of silence before the first probe
  set_number(handle, IPPROTO_TCP, TCP_KEEPINTVL, 2);  // seconds between probes
  set_number(handle, IPPROTO_TCP, TCP_KEEPCNT, 3);    // unanswered probes
  // Milliseconds that sent data may be unacknowledged, or wait for a full receive window.
  if (!options.allows_late_readers) set_number(handle, IPPROTO_TCP, TCP_USER_TIMEOUT, 10'000);
#endif
  if (accepted && !options.serves_peers) {
    output.kept_bytes_max = sealed_.kept_bytes_max = kFrontendOutputKeptBytes;
  }
  established = true;
}

void SocketOutput::take(std::size_t count) {
  taken_ += count;
  if (taken_ == bytes.size()) {
    taken_ = 0;
    if (bytes.capacity() > kept_bytes_max) {
      release(bytes);
    } else {
      bytes.clear();
    }
  } else if (taken_ >= kCompactBytes && taken_ >= bytes.size() / 2) {
    bytes.erase(0, taken_);
    taken_ = 0;
  }
}

void AsioConnection::seal() {
  if (filter == nullptr || !sealed_.waiting().empty()) return;
  output.take(filter->seal(output.waiting().substr(0, kSealedBytesMax), sealed_.bytes));
}

bool AsioConnection::write_once(TransportCounters& counters, asio::error_code& error) {
  seal();
  SocketOutput& next = filter == nullptr ? output : sealed_;
  const BytesView ready = next.waiting();
  if (ready.empty()) return true;
  ++counters.writes;
  const std::size_t written = socket.write_some(asio::buffer(ready.data(), ready.size()), error);
  counters.bytes_written += written;
  next.take(written);
  const bool blocked = error == asio::error::would_block || error == asio::error::try_again ||
                       error == asio::error::interrupted;
  return !error || blocked;
}

std::size_t AsioConnection::unacknowledged() {
  int bytes = 0;
  return ::ioctl(socket.native_handle(), TIOCOUTQ, &bytes) == 0 ? static_cast<std::size_t>(bytes)
                                                                : 0;
}

void AsioConnection::append_in_parts(std::shared_ptr<const Bytes> bytes, std::size_t part_bytes) {
  bytes_in_parts_ += bytes->size();
  in_parts_.push_back({std::move(bytes), part_bytes});
}

void AsioConnection::take_part() {
  while (!in_parts_.empty() && output.waiting().size() < in_parts_.front().part_bytes) {
    InParts& next = in_parts_.front();
    const BytesView part = BytesView(*next.bytes).substr(next.taken, next.part_bytes);
    output.bytes.append(part);
    next.taken += part.size();
    bytes_in_parts_ -= part.size();
    if (next.taken == next.bytes->size()) in_parts_.pop_front();
  }
}

void AsioConnection::limit_system_queue(std::size_t bytes) {
  set_number(socket.native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, static_cast<int>(bytes));
}

void AsioConnection::grow_input(std::size_t received_total) {
  if (received_total <= kStrangerBytesMax || input_.size() >= kInputBytesMax) return;
  input_.resize(kInputBytesMax);
}

}  // namespace dynakv
