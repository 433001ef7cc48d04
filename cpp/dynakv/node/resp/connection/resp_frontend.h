// The port of the Redis protocol: its connections, their flow control and their memory.
//
// Invariant 1: a connection runs no command while half of `output_bytes_max` waits for it, and
// is read only a bounded distance ahead of its commands. Invariant 2: when all connections hold
// more than frontend_budget(), the largest are closed. Invariant 3: commands that were received
// completely still run after the client has closed the connection, as in Redis, unless they have
// waited through a stall (node/frontend/stall_watch.h).
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "dynakv/base/timer_queue.h"
#include "dynakv/node/frontend/frontend.h"
#include "dynakv/node/net/upload_turns.h"
#include "dynakv/node/resp/connection/pipeline.h"

namespace dynakv {

class RespFrontend final : public Frontend, private TransportHandler {
 public:
  /// REQUIRES: the context has a service.
  explicit RespFrontend(const FrontendContext& context);

  Result<std::string> listen(const std::string& address, bool any_interface) override;
  void serve() override;
  void flush() override;
  void run_timers(Instant now) override;
  Instant next_timer() const override;
  void note_stall(const Stall& stall) override;
  void note_spare_time(Duration time) override { turns_.note_spare_time(time); }
  std::size_t held_bytes() const override { return held_bytes_ + transport_->output_bytes(); }
  void add_to(std::map<std::string, std::uint64_t>& counters) const override;
  void introduce(NodeSettings& settings) const override;
  void handle_peer_up(const NodeId& peer, const NodeSettings& settings) override;
  void begin_stop() override;
  bool is_draining() const override { return !clients_.empty(); }
  void close() override { transport_->close_all(); }

 private:
  struct Client {
    Client(resp::Session session, std::function<void()> wake)
        : pipeline(std::move(session), std::move(wake)) {}

    resp::Pipeline pipeline;
    /// Its part of `held_bytes_`.
    std::size_t counted_bytes = 0;
    bool is_ready = false;
    bool has_sent = false;
    /// It has authenticated and sent a command.
    bool is_established = false;
    bool has_ended_input = false;
    /// The socket is closed, so replies are discarded.
    bool is_gone = false;
    /// Its input has waited through a stall, and is dropped if it ends before the delay does.
    bool is_held = false;
    /// The last one that it has waited through.
    Stall stall;
  };

  static void hold(Client& client, Instant until);
  void handle_open(ConnectionId connection, bool dialled) override;
  void handle_bytes(ConnectionId connection, BytesView bytes) override;
  bool handle_end_of_input(ConnectionId connection) override;
  void handle_closed(ConnectionId connection, const std::string& reason) override;
  void handle_filter_failed(ConnectionId connection, const std::string& address,
                            const std::string& reason) override;
  void handle_resource_shortage(const std::string& reason) override;

  /// The next serve() advances it.
  void wake(ConnectionId connection);
  void advance(ConnectionId connection, Client& client);
  /// Keeps the login deadline and the transport informed; RESET logs a client out.
  void follow_login(ConnectionId connection, Client& client);
  /// Pauses or resumes reading.
  void limit_input(ConnectionId connection, const Client& client, bool has_room);
  void disconnect(ConnectionId connection, Client& client);
  void close_revoked_logins();
  void shed(const resp::Failover::Shedding& shedding);
  void evict_largest();

  const std::function<Now()> now_;
  resp::Server server_;
  const bool is_encrypted_;
  const std::string node_address_;
  /// The IDs of its clients begin after this.
  const std::uint64_t first_client_id_;
  bool is_stopping_ = false;
  LoginChanges logins_;
  std::unordered_map<ConnectionId, Client> clients_;
  std::deque<ConnectionId> ready_;
  /// When a client must have authenticated.
  TimerQueue<ConnectionId> login_deadlines_;
  /// For clients that wait after a failed login, or until their output has drained, which the
  /// transport does not report.
  TimerQueue<ConnectionId> wake_times_;
  UploadTurns turns_{
      [this](std::size_t bytes) { return server_.context.service.lacks_memory_for(bytes); }};
  std::size_t held_bytes_ = 0;
  /// Last, so that it calls into nothing that is destroyed.
  std::unique_ptr<Transport> transport_;
};

}  // namespace dynakv
