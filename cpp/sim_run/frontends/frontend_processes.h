// The front ends of all nodes, and the messages to them: what the workloads have in common.
#pragma once

#include <map>
#include <memory>

#include "sim_run/frontends/frontend_process.h"

namespace dynakv::frontend_sim {

/// The end of a process wakes its clients, so this must be destroyed before them.
class FrontendProcesses {
 public:
  using ByNode = std::map<int, std::shared_ptr<FrontendProcess>>;

  FrontendProcesses(Simulation& simulation, Oracle& oracle, FrontendLimits limits, Random random)
      : simulation_(simulation), oracle_(oracle), limits_(limits), random_(random) {}

  /// It starts with its first use. Null if the node does not run.
  FrontendProcess* of(int node);
  const ByNode& started() const { return processes_; }

  // As in FrontendWorkload.
  void end(int node) { processes_.erase(node); }
  bool take(int from, const NodeId& to, const Message& message);
  void take_call(int node, const NodeId& from, const Message& message);
  void lose_peer(int node, const NodeId& peer);

 private:
  Simulation& simulation_;
  Oracle& oracle_;
  FrontendLimits limits_;
  Random random_;
  ByNode processes_;
};

}  // namespace dynakv::frontend_sim
