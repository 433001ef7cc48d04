// One thread's event loop: turns, an alarm, and a way for other threads to wake it.
//
// It has no sockets of its own. Transports bring them (adapters/asio/asio_transport.h), and several
// fit on one reactor: one for each door of a node, with listeners and a handler of its own. So a
// driver gets the inputs of all doors in one turn. A transport may end before its reactor, not
// after it.
//
// Threads: all of it belongs to the thread that calls run_turn(), except wake().
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "dynakv/base/time.h"

namespace dynakv {

struct TurnOptions {
  /// Bytes read in one turn from all connections, so that a step stays short; the rest come in the
  /// next one.
  std::size_t bytes_max = 1u << 20;
  /// Events handled in one turn; the rest come in the next one.
  std::size_t event_count_max = 256;
};

struct ReactorCounters {
  std::uint64_t turns = 0;
  std::uint64_t wakes = 0;
};

class ReactorHandler {
 public:
  virtual ~ReactorHandler() = default;
  /// Once for all wake() calls since the last time.
  virtual void handle_wake() = 0;
  /// Asked after each event: whether this turn takes more of what is ready, or leaves it to the
  /// next.
  virtual bool takes_more() { return true; }
  /// A transport has closed an accepted connection because serving it threw an exception.
  virtual void handle_connection_exception(const std::string& /*address*/,
                                           const std::string& /*what*/) {}
};

class AsioReactor {
 public:
  AsioReactor(TurnOptions options, ReactorHandler& handler);
  ~AsioReactor();
  AsioReactor(const AsioReactor&) = delete;
  AsioReactor& operator=(const AsioReactor&) = delete;

  /// Waits a second at most, then handles what is ready. Throws when its descriptors were closed.
  /// False if the turn has ended before all ready events were handled.
  bool run_turn();
  /// Ends a turn's wait at `at`, or earlier; Instant::far_future() = none. In the time of
  /// system_now().
  void set_alarm(Instant at, Instant now);
  /// From any thread: makes run_turn() return soon.
  void wake();

  const ReactorCounters& counters() const;

 private:
  friend class AsioTransport;
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace dynakv
