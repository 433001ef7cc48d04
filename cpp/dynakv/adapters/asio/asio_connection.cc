#include "dynakv/adapters/asio/asio_connection.h"

#include <asio/buffer.hpp>
#include <asio/error.hpp>

#include "dynakv/adapters/system/os.h"

namespace dynakv {
namespace {

/// A front end has thousands of idle connections, and its budget counts only unsent bytes.
constexpr std::size_t kFrontendOutputKeptBytes = 16u << 10;
/// Sent bytes kept before the rest is moved to the front. No more is ever moved than was sent, so
/// sending takes linear time.
constexpr std::size_t kCompactBytes = 256u << 10;
constexpr int kSendTimeoutSeconds = 10;

}  // namespace

void AsioConnection::configure(const TransportOptions& options) {
  asio::error_code ignored;
  remote = socket.remote_endpoint(ignored);
  socket.non_blocking(true, ignored);
  socket.set_option(asio::ip::tcp::no_delay(true), ignored);
  os::probe_when_silent(socket.native_handle());
  if (!options.allows_late_readers) os::time_out_sends(socket.native_handle(), kSendTimeoutSeconds);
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
  return os::unacknowledged_bytes(socket.native_handle());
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
  os::limit_unsent_bytes(socket.native_handle(), static_cast<int>(bytes));
}

void AsioConnection::grow_input(std::size_t received_total) {
  if (received_total <= kStrangerBytesMax || input_.size() >= kInputBytesMax) return;
  input_.resize(kInputBytesMax);
}

}  // namespace dynakv
