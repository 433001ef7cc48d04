// A client's connection to a simulated Redis port, with kStrongDatabase selected.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim_run/frontends/frontend_process.h"

namespace dynakv::frontend_sim {

/// A reply is given as its words, each followed by a space.
class RedisConnection {
 public:
  using Commands = std::vector<std::vector<Bytes>>;
  /// Nothing if the connection has ended first.
  using Done = std::function<void(const std::optional<std::string>& words)>;

  /// It must outlive the simulation's last step.
  RedisConnection(Simulation& simulation, FrontendProcess& process);

  bool is_open() const { return socket_->end == SimSocket::End::none; }
  /// Sends the commands at once. `done` gets the reply to the last.
  void send(const Commands& commands, Done done);
  void close();

  /// Gets what arrives for its subscriptions.
  std::function<void(const std::string& words)> on_message;

 private:
  void read();

  std::shared_ptr<SimSocket> socket_ = std::make_shared<SimSocket>();
  Bytes received_;
  std::deque<Done> awaited_;
};

}  // namespace dynakv::frontend_sim
