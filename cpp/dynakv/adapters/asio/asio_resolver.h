// Resolves host names, so that a slow or failed name server is no outage.
//
// Each dial looks its name up, since a node may have moved. If that fails or takes long, the dial
// uses the last good answer. A lookup outlives the dial that began it, and later dials share it.
// Asio's own asynchronous resolver runs one lookup at a time, and its shutdown waits for that one.
//
// The name server may learn a restarted container's address late, so a node also tries the address
// from which its peer has connected.
//
// Threads: that of its reactor. Each lookup has a detached thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>
#include <asio/io_context.hpp>
#include <asio/ip/address.hpp>
#include <asio/steady_timer.hpp>

#include "dynakv/adapters/transport.h"

namespace dynakv {

class HostResolver {
 public:
  using Addresses = std::vector<asio::ip::address>;
  /// Blocks. Errors: no_nodes_available.
  using Lookup = std::function<Result<Addresses>(const std::string& host)>;
  using Handler = std::function<void(ConnectionId dial, const Result<Addresses>& found)>;

  static constexpr std::size_t kLookupCountMax = 32;
  static constexpr std::size_t kHostCountMax = 16'384;
  /// How long a dial waits for a lookup, if its name has an earlier answer.
  static constexpr std::chrono::milliseconds kRefreshWait{250};

  HostResolver(asio::io_context& io, Handler handler, Lookup lookup = look_up);
  ~HostResolver();
  HostResolver(const HostResolver&) = delete;
  HostResolver& operator=(const HostResolver&) = delete;

  /// Asks the operating system.
  static Result<Addresses> look_up(const std::string& host);

  /// The handler is called once for the dial, but not during this call.
  void resolve(const std::string& host, ConnectionId dial);
  /// The dial has been given up. Its lookup goes on.
  void cancel(ConnectionId dial) { waiting_.erase(dial); }
  bool is_waiting(ConnectionId dial) const { return waiting_.contains(dial); }

 private:
  struct Host {
    Addresses last_good;
    /// A lookup is queued or running.
    bool is_pending = false;
  };
  struct Waiting {
    std::string host;
    asio::steady_timer timer;
  };
  /// How threads and handlers find the resolver, or learn that it has ended.
  struct Anchor {
    std::mutex mutex;
    HostResolver* resolver = nullptr;
  };

  static void post_answer(const std::shared_ptr<Anchor>& anchor, const std::string& host,
                          const Result<Addresses>& found);
  void start_lookups();
  void end_lookup(const std::string& host, Result<Addresses> found);
  void end_wait(ConnectionId dial, const Result<Addresses>& found);

  asio::io_context& io_;
  Handler handler_;
  Lookup lookup_;
  std::shared_ptr<Anchor> anchor_ = std::make_shared<Anchor>();
  std::map<std::string, Host> hosts_;
  std::deque<std::string> queued_;
  std::size_t running_count_ = 0;
  std::map<ConnectionId, Waiting> waiting_;
};

}  // namespace dynakv
