// Redis and HTTP clients that use kFrontendBucket or kStrongDatabase through the nodes' real front
// ends.
//
// The front ends are in node/, which the simulator does not include. cpp/sim_run/frontends/
// implements this interface, and a program that links it sets Plan::frontends.
#pragma once

#include "dynakv/protocol/messages/body.h"

namespace dynakv {

class FrontendWorkload {
 public:
  virtual ~FrontendWorkload() = default;

  /// Before the first step.
  virtual void schedule() = 0;
  /// The node's process is about to end.
  virtual void end_process(int node) = 0;
  /// A node sends a message to an ID that no host has. True if that is the node's own service.
  virtual bool take(int from, const NodeId& to, const Message& message) = 0;
  /// As Simulation::on_call and on_peer_down.
  virtual void take_call(int node, const NodeId& from, const Message& message) = 0;
  virtual void lose_peer(int node, const NodeId& peer) = 0;
  /// After the faults have healed: runs until the clients have ended. False if they already had.
  virtual bool drain() = 0;
  /// When the cluster has converged.
  virtual void check_end() = 0;
  /// Deletes the keys of kStrongDatabase, if it has used them. False if that fails.
  virtual bool delete_all() { return true; }
};

}  // namespace dynakv
