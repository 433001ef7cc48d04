// The front ends and the DataService of one simulated node, from a start of its process to the end.
//
// It does for them what node/server/ does: it gives them turns, and carries the messages between
// the service and the core. It takes a turn only for input or a timer, so a lost wake-up leaves a
// client waiting. After each turn it checks the memory budgets (I23).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "dynakv/sim/oracle/oracle.h"
#include "sim_run/frontends/sim_transport.h"

namespace dynakv::frontend_sim {

enum class Protocol : std::uint8_t { redis, http };

/// Far below a server's, so that small requests reach them.
struct FrontendLimits {
  /// frontend_budget().
  std::size_t budget_bytes = 0;
  /// NodeOptions::output_bytes_max.
  std::size_t output_bytes = 0;
};

class FrontendProcess {
 public:
  /// Resets its connections.
  virtual ~FrontendProcess() = default;

  /// The sender of the service's requests.
  virtual const NodeId& service_id() const = 0;
  /// A message of the core to service_id().
  virtual void receive(const Message& message) = 0;
  /// A PeerCall or a PeerAnswer; without a message, the loss of that peer.
  virtual void hear(const NodeId& peer, std::optional<Message> message) = 0;
  virtual void accept(Protocol protocol, std::shared_ptr<SimSocket> socket) = 0;
  /// What it still holds for any connection; empty if nothing.
  virtual std::string leftovers() const = 0;
};

/// REQUIRES: the node runs, and the result is destroyed before the node's process ends.
std::shared_ptr<FrontendProcess> start_frontends(Simulation& simulation, Oracle& oracle, int node,
                                                 const FrontendLimits& limits, Random random);

}  // namespace dynakv::frontend_sim
