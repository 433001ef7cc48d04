// The sockets of a node's HTTP port, each of which drives an HttpConnection.
// Without the data API, it takes only GET and HEAD.
//
// It stands on the node's reactor beside the port for messages, with connections of its own.
// Invariant 1: a connection that asks for nothing whole within kHttpPatience ends (I26). Invariant
// 2: its connections and their memory are bounded, so that no crowd there holds up the node.
//
// Threads: that of its reactor.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/base/timer_queue.h"
#include "dynakv/node/frontend/platform.h"
#include "dynakv/node/frontend/stall_watch.h"
#include "dynakv/node/http/http_connection.h"
#include "dynakv/node/net/connection_problems.h"

namespace dynakv {

inline constexpr std::size_t kHttpConnectionsMax = 64;
/// The limit on connections with the data API.
inline constexpr std::size_t kHttpApiConnectionsMax = 4096;

struct HttpCall {
  ConnectionId connection{};
  HttpRequest request;
  /// Whom TLS has proven; nothing without TLS.
  std::optional<ProvenPeer> peer;
  /// When the stall began through which the request may have waited.
  std::optional<Instant> stalled_since;
};

/// What the data API needs of the port.
struct HttpApiLimits {
  std::size_t body_bytes_max = 0;
  /// Of all unfinished requests and unsent responses; beyond it, the largest connections are
  /// closed.
  std::size_t held_bytes_max = 0;
  /// The response to a request that could not be read, or to a connection beyond the limit.
  HttpAnswer (*refusal)(int status, const Error& error, bool in_doubt) = nullptr;
  /// May refuse a request before its body is read.
  std::function<std::optional<HttpAnswer>(const HttpCall& call)> screen;
  /// See UploadTurns.
  UploadTurns::MemoryCheck lacks_memory;
};

/// The response to a method other than GET and HEAD outside the data API.
HttpAnswer read_only_refusal();

class HttpDoor final : private TransportHandler {
 public:
  /// What the call shows. Nothing: finish() will say it.
  using Pages = std::function<std::optional<HttpAnswer>(HttpCall call)>;

  /// `problems`, if given, is told of failed handshakes and resource shortages, and outlives this.
  HttpDoor(const FrontendPlatform& platform, Pages pages, ConnectionProblems* problems = nullptr,
           std::optional<HttpApiLimits> api = std::nullopt);

  /// Connections are encrypted from now on; see Transport::set_filters().
  void set_filters(StreamFilters& filters);
  /// See Transport::listen().
  Result<std::string> listen(const std::string& address, bool any_interface) {
    return transport_->listen(address, any_interface);
  }

  /// Shows the page that a connection waits for, if it still does.
  void finish(ConnectionId connection, const HttpAnswer& answer);

  /// See HttpConnection::close().
  void close(ConnectionId connection);
  /// The handler is told when a client ends its input, again for each later request of it, and when
  /// its connection `is_closed`.
  using Departures = std::function<void(ConnectionId connection, bool is_closed)>;
  void set_departures(Departures handler) { departures_ = std::move(handler); }

  /// Counts and logs a wrong user or password.
  void note_failed_login(ConnectionId connection);

  /// Ends connections whose time is over.
  void run_timers(Instant now);
  Instant next_timer() const { return std::min(deadlines_.next(), turns_.next_look()); }
  /// See Frontend::note_stall().
  void note_stall(const Stall& stall);
  void note_spare_time(Duration time) { turns_.note_spare_time(time); }
  std::uint64_t uploads_delayed() const { return turns_.delayed_count(); }
  void flush();
  std::size_t held_bytes() const { return input_bytes_ + transport_->output_bytes(); }
  void close() { transport_->close_all(); }

 private:
  void handle_open(ConnectionId connection, bool dialled) override;
  void handle_bytes(ConnectionId connection, BytesView bytes) override;
  bool handle_end_of_input(ConnectionId connection) override;
  void handle_closed(ConnectionId connection, const std::string& reason) override;
  void handle_filter_failed(ConnectionId, const std::string& address,
                            const std::string& reason) override {
    if (problems_ != nullptr) problems_->handle_handshake_failed({address, false, reason});
  }
  void handle_resource_shortage(const std::string& reason) override {
    if (problems_ != nullptr) problems_->handle_resource_shortage("HTTP port: " + reason);
  }

  struct Visitor {
    HttpConnection machine;
    /// Its part of `input_bytes_`.
    std::size_t counted_bytes = 0;
    /// Of its pending input; see HttpCall.
    std::optional<Instant> stalled_since;
  };

  using Input = std::function<void(HttpConnection& machine, Now now, Bytes& out)>;

  /// Gives the connection's machine an input, lets it advance, and follows its new state.
  void drive(ConnectionId connection, const Input& input);
  HttpConnection::Handlers handlers_for(ConnectionId connection);
  /// A client that is sent away, as one without credentials is, yields its place to new ones.
  void note_response(ConnectionId connection, const HttpAnswer& answer);
  void evict_largest();

  const std::function<Now()> now_;
  const Pages pages_;
  Departures departures_ = [](ConnectionId, bool) {};
  ConnectionProblems* const problems_;
  const std::optional<HttpApiLimits> api_;
  std::map<ConnectionId, Visitor> visitors_;
  /// Their next request waits until more of their output is sent.
  std::set<ConnectionId> blocked_;
  std::size_t input_bytes_ = 0;
  /// Of the last stall.
  Instant held_until_;
  TimerQueue<ConnectionId> deadlines_;
  UploadTurns turns_{api_ ? api_->lacks_memory : nullptr};
  /// Last: its end may not call into what is gone already.
  std::unique_ptr<Transport> transport_;
};

}  // namespace dynakv
