// Connects to the first of a name's addresses that answers (RFC 8305, section 5).
//
// An attempt begins when the one before it has failed, or has been silent for kNextAfter. Earlier
// attempts go on, since their address may only be far away.
//
// Threads: that of its reactor.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <vector>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

namespace dynakv {

class AsioDial : public std::enable_shared_from_this<AsioDial> {
 public:
  using Socket = asio::ip::tcp::socket;
  /// Gets the connected socket, or the last error.
  using Handler = std::function<void(const asio::error_code& error, Socket socket)>;

  static constexpr std::chrono::milliseconds kNextAfter{250};

  /// REQUIRES: there is an endpoint.
  AsioDial(asio::io_context& io, std::vector<asio::ip::tcp::endpoint> endpoints, Handler handler)
      : endpoints_(std::move(endpoints)), handler_(std::move(handler)), timer_(io) {}

  /// The handler is called once, not during this call, unless the dial is cancelled.
  void start() { try_next(); }
  void cancel();

 private:
  void try_next();
  void end_attempt(std::list<Socket>::iterator attempt, const asio::error_code& error);

  std::vector<asio::ip::tcp::endpoint> endpoints_;
  std::size_t tried_count_ = 0;
  Handler handler_;
  asio::steady_timer timer_;
  std::list<Socket> attempts_;
};

}  // namespace dynakv
