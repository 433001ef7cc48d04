#include "dynakv/adapters/asio/asio_reactor.h"

#include <algorithm>
#include <chrono>
#include <system_error>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>

#include "dynakv/adapters/asio/asio_reactor_parts.h"

namespace dynakv {
namespace {

constexpr std::chrono::seconds kLookAtDescriptors{1};

/// Code that closes all descriptors, as daemons do when they begin, also closes those that wake the
/// loop. Asio does not say so, but tries for ever. Only what is registered anew meets the error.
void check_descriptors(asio::io_context& io) {
  asio::ip::tcp::socket probe(io);
  asio::error_code error;
  probe.open(asio::ip::tcp::v4(), error);
  if (error == asio::error::bad_descriptor || error == asio::error::invalid_argument) {
    throw std::system_error(error, "the event loop's file descriptors were closed by other code");
  }
}

}  // namespace

AsioReactor::AsioReactor(TurnOptions options, ReactorHandler& handler)
    : parts_(std::make_unique<Parts>(options, handler)) {}

AsioReactor::~AsioReactor() = default;

bool AsioReactor::run_turn() {
  Parts& parts = *parts_;
  ++parts.counters.turns;
  parts.turn_bytes = 0;
  if (parts.io.run_one_for(kLookAtDescriptors) == 0) {
    check_descriptors(parts.io);
    parts.descriptors.enforce();
    return true;
  }
  bool has_drained = false;
  for (std::size_t count = 1; count < parts.options.event_count_max && !has_drained; ++count) {
    if (parts.turn_bytes >= parts.options.bytes_max || !parts.handler.takes_more()) break;
    has_drained = parts.io.poll_one() == 0;
  }
  parts.descriptors.enforce();
  return has_drained;
}

void AsioReactor::set_alarm(Instant at, Instant now) {
  // An alarm that comes too early is set again then: cheaper than arming for every later deadline.
  if (at >= parts_->alarm_at) return;
  parts_->alarm_at = at;
  parts_->alarm.expires_after(
      std::chrono::nanoseconds(std::max<std::int64_t>(0, (at - now).nanoseconds)));
  parts_->alarm.async_wait([parts = parts_.get()](const asio::error_code& error) {
    if (!error) parts->alarm_at = Instant::far_future();  // else it was replaced
  });
}

void AsioReactor::wake() {
  if (parts_->wake_pending.exchange(true)) return;
  asio::post(parts_->io, [parts = parts_.get()] {
    ++parts->counters.wakes;
    parts->wake_pending.store(false);
    parts->handler.handle_wake();
  });
}

const ReactorCounters& AsioReactor::counters() const { return parts_->counters; }

}  // namespace dynakv
