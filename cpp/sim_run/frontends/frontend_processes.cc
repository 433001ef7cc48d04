#include "sim_run/frontends/frontend_processes.h"

namespace dynakv::frontend_sim {

FrontendProcess* FrontendProcesses::of(int node) {
  const SimNode& host = simulation_.node(node);
  if (!host.is_running()) return nullptr;
  std::shared_ptr<FrontendProcess>& process = processes_[node];
  if (!process) {
    process = start_frontends(simulation_, oracle_, node, limits_,
                              random_.stream(host.name(), host.run()));
  }
  return process.get();
}

bool FrontendProcesses::take(int from, const NodeId& to, const Message& message) {
  const auto process = processes_.find(from);
  if (process == processes_.end() || process->second->service_id() != to) return false;
  process->second->receive(message);
  return true;
}

void FrontendProcesses::take_call(int node, const NodeId& from, const Message& message) {
  if (FrontendProcess* process = of(node)) process->hear(from, message);
}

void FrontendProcesses::lose_peer(int node, const NodeId& peer) {
  const auto process = processes_.find(node);
  if (process != processes_.end()) process->second->hear(peer, std::nullopt);
}

}  // namespace dynakv::frontend_sim
