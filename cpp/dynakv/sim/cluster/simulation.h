// A whole cluster on virtual time: the very NodeCore and ClientSession that real processes run,
// with simulated disks and network, every fault at hand, and one seed that repeats the run.
//
// Hosts are numbered: the initial nodes first, then clients and added nodes in the order of their
// making. Messages pass through the real codec. Same options and same calls give the same run, to
// the trace hash.
//
// Threads: one strand. Source: INVARIANTS §3.1; FoundationDB's and TigerBeetle's simulators.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "dynakv/sim/cluster/client_host.h"
#include "dynakv/sim/cluster/host_clock.h"
#include "dynakv/sim/cluster/sim_connections.h"
#include "dynakv/sim/cluster/sim_network.h"
#include "dynakv/sim/cluster/sim_node.h"
#include "dynakv/sim/cluster/sim_world.h"

namespace dynakv {

struct SimulationOptions {
  int node_count = 5;
  std::uint64_t seed = 0;
  BucketProperties defaults;
  BucketMap buckets;
  std::vector<std::string> zones;         // one for each node; empty = all alike
  std::vector<std::uint32_t> capacities;  // percent, one for each node; empty = all alike
  ProtocolOptions protocol;
  ClientOptions client;
  /// Clients are given the layout; else they learn it from the nodes, as real ones do.
  bool clients_are_told = true;
  NetworkOptions network;
  bool sync_before_effects = true;
  Duration sync_delay_mean = microseconds(200);
  /// Makes the stores under the nodes' disks; when null, disks are models in memory.
  SimStoreFactory store;
  /// The version of the protocol that each node speaks, as in the midst of an upgrade; empty: all
  /// the newest. An older node has the newest version after half of its restarts.
  std::vector<std::uint8_t> wire_versions;
  /// NodeCoreOptions::interpreter of each node; empty: none has one.
  std::vector<const Interpreter*> interpreters;
  /// Null: the server's.
  JsonParser parse_json = nullptr;
  /// How long a host takes to notice that a silent peer is gone.
  Duration silence_noticed_mean = seconds(3);
  /// The steady clocks of nodes differ by up to this much, as those of real machines do.
  Duration uptime_max;
  Disturbances disturbances;
  bool tracing = false;
};

enum class ProcessEnd : std::uint8_t { killed, stopped };

using SimOperation = AnyOperation;

class Simulation final : private SimWorld, private SimEndpoints {
 public:
  /// Starts all nodes and connects them; time has to pass before they are ready.
  /// Errors of the options are DYNAKV_CHECKed: validate before.
  explicit Simulation(SimulationOptions options);
  ~Simulation() override;

  // Time.
  Instant now() const { return events_.now(); }
  Now now_at(int host) override;
  Instant when(int host, Instant steady) override;
  /// What a host's calendar clock says.
  WallTime wall_of(int host) { return now_at(host).wall; }
  /// Runs one event, if there is one before `until`.
  bool step(Instant until) { return events_.run_next(until); }
  void run_for(Duration span);
  /// Runs until `condition` holds or `limit` has passed; says whether it holds.
  bool run_until(const std::function<bool()>& condition, Duration limit);
  /// Runs `action` when virtual time has come to `at`.
  void at(Instant at, std::function<void()> action) { events_.schedule(at, std::move(action)); }

  // Clients.
  /// `datacenter`: where it is, and whose nodes it asks first. Empty: that of the first node,
  /// without a preference but that of the options.
  int add_client(const std::string& datacenter = {}) {
    return add_client(datacenter, options_.client, options_.clients_are_told ? &layout_ : nullptr);
  }
  /// Without a layout, the client asks the nodes for one.
  int add_client(const std::string& datacenter, ClientOptions options, const Layout* layout);
  int client_count() const { return static_cast<int>(client_hosts_.size()); }
  int host_of_client(int client) const { return client_hosts_[static_cast<std::size_t>(client)]; }
  ClientSession& session(int client);
  OperationId start(int client, SimOperation operation);
  /// The id that the next start() will give.
  OperationId next_operation() const { return static_cast<OperationId>(operation_count_ + 1); }
  /// See ClientHost::cancel().
  void cancel(int client, OperationId id) { client_at(host_of_client(client)).cancel(id); }
  /// The reply, once; nothing while the operation is on its way.
  std::optional<Reply> take_reply(OperationId operation);
  /// As WatchTable::wait() and end(). The end of a wait is passed to `on_woken`.
  void await_change(int client, WatchWait wait);
  void end_watch(int client, WatchId watch);
  std::function<void(WatchId watch)> on_woken;
  /// Called with each reply instead of keeping it.
  std::function<void(int client, const Reply&)> on_reply;
  /// Called with each message that a host sends, before the network has it.
  std::function<void(int from, int to, const Message&)> on_send;
  /// Called with each message to an id that no host has.
  std::function<void(int from, const NodeId& to, const Message&)> on_stray;
  /// Called before a node's process ends, and after it has started.
  std::function<void(int node, ProcessEnd how)> on_end;
  /// Called when a node has ended because its directory must not be used any more: an old backup,
  /// one whose identity lives on elsewhere, or that of a node that has left the cluster.
  std::function<void(int node)> on_useless_directory;
  std::function<void(int node)> on_start;

  // Calls between front ends, which pass by the cores.
  /// Called with each PeerCall and PeerAnswer that arrives at a node.
  std::function<void(int node, const NodeId& from, const Message&)> on_call;
  /// Called when a node has lost its connection to another.
  std::function<void(int node, const NodeId& peer)> on_peer_down;
  /// The nodes that this one would call now.
  ShortList<NodeId> callable_peers(int node) const;
  void send_call(int node, const Send& call) { send(node, call.to, call.message); }

  // Faults. Each is idempotent; a node's number is that of its host.
  void crash(int node, bool lose_power = false);
  Status restart(int node);
  /// Turns the machine of a node that does not run off and on again.
  void reboot(int node);
  /// Stops a node properly, as servers are; it lets its requests go on for as long as `drain`.
  void stop_cleanly(int node, Duration drain = {});
  void pause(int node);
  void resume(int node);
  void set_slowness(int node, std::int64_t factor);
  /// See SimNode::set_disk_delay().
  void set_disk_delay(int node, Duration delay);
  /// Ends the process and empties its disk.
  void wipe(int node);
  /// Blocks one direction, or both, between every host of `a` and every host of `b`.
  void partition(const std::vector<int>& a, const std::vector<int>& b, bool one_way = false);
  /// Ends the partitions between these hosts.
  void mend(const std::vector<int>& a, const std::vector<int>& b);
  /// Ends all partitions.
  void heal();
  void clog(int from, int to, Duration span) { network_.clog(from, to, events_.now() + span); }
  /// Breaks a connection between two hosts; they connect again by themselves.
  void reset_connection(int a, int b);
  /// Sets the calendar clock of a host wrong by this much.
  void set_wall_offset(int host, std::int64_t milliseconds) {
    clock(host).set_wall_offset(milliseconds);
  }
  /// Lets both clocks of a host gain this many microseconds a second.
  void set_clock_drift(int host, std::int64_t ppm);
  /// Ends all disturbances for good.
  void calm();

  /// Starts a node that is not a member, and returns its host. REQUIRES: no `wire_versions`.
  int add_node(const std::string& zone);
  SimNode& node(int i) { return *processes_[static_cast<std::size_t>(i)].node; }
  const SimNode& node(int i) const { return *processes_[static_cast<std::size_t>(i)].node; }
  /// Of the initial nodes.
  int node_count() const { return options_.node_count; }
  /// Of all nodes.
  const std::vector<int>& node_hosts() const { return node_hosts_; }
  int host_count() const { return static_cast<int>(processes_.size()); }
  int host_of(const NodeId& id) const override;
  std::uint8_t wire_version_of(int host) const;
  const Layout& layout() const { return layout_; }
  /// Of the running nodes; null if none has one.
  const Layout* newest_layout() const;
  /// Who owns what under a layout that some host has had.
  struct Placement {
    Layout layout;
    std::shared_ptr<const Ring> ring;
  };
  /// One for each time that slots got other owners, the newest last.
  const std::vector<Placement>& placements() const { return placements_; }
  const Ring& ring() const { return *placements_.back().ring; }
  /// REQUIRES: some host has had the layout.
  std::shared_ptr<const Ring> ring_of(const Layout& layout) { return shared_ring()(layout); }
  /// Every node runs, may coordinate, and is connected with every other.
  bool all_ready() const;
  /// Some running node has a layout with a move that has not ended.
  bool is_moving() const;
  SimNetwork& network() { return network_; }

  /// Grows with every frame delivered and every fault: equal runs have equal hashes.
  std::uint64_t trace_hash() const { return trace_hash_; }
  std::uint64_t event_count() const { return events_.run_count(); }
  const std::vector<SimEvent>& trace_log() const { return trace_; }
  const SimulationOptions& options() const { return options_; }
  void remark(SimEvent event) override;

 private:
  /// One of the two.
  struct Process {
    std::unique_ptr<SimNode> node;
    std::unique_ptr<ClientHost> client;
  };

  EventQueue& events() override { return events_; }
  void send(int from, std::span<const NodeId> to, const Message& message) override;
  void host_failed(int host, const std::string& reason) override;
  void identity_changed(int host) override;
  void trace(SimEvent event) override;
  bool is_tracing() const override { return options_.tracing; }
  const Disturbances& disturbances() const override { return options_.disturbances; }

  bool is_running(int host) const override { return is_client(host) || node(host).is_running(); }
  bool is_paused(int host) const override { return !is_client(host) && node(host).is_paused(); }
  NodeId id_of(int host) override;
  const Greeter& greeter(int host) override;
  void refused(int host, const Refusal& refusal) override;
  void peer_up(int host, Hello hello) override;
  void peer_down(int host, const NodeId& peer) override;

  /// As the receiver's driver does while a message arrives slowly.
  void announce_transfer(int from, int to);
  void answer_unknown(int from, int to, const Message& message);
  void remark_repair(int from, int to, const Message& message);

  bool is_client(int host) const { return !processes_[static_cast<std::size_t>(host)].node; }
  /// Adds the next host, which is not started yet.
  void make_node(const std::string& zone);
  void put_into(int host, const std::string& datacenter);
  void deliver(int to, int from, const NodeId& sender, const Bytes& frame);
  /// All nodes and clients share the rings of layouts with the same places.
  RingSource shared_ring();
  ClientHost& client_at(int host) { return *processes_[static_cast<std::size_t>(host)].client; }
  HostClock& clock(int host) { return clocks_[static_cast<std::size_t>(host)]; }
  void mix(BytesView kind, std::uint64_t a, std::uint64_t b);

  SimulationOptions options_;
  Random random_;
  EventQueue events_;
  /// By host.
  std::vector<Process> processes_;
  std::vector<int> node_hosts_;
  std::vector<int> client_hosts_;
  SimNetwork network_;
  SimConnections connections_;
  std::map<NodeId, int> hosts_;
  std::vector<HostClock> clocks_;
  /// By their numbers in the network.
  std::vector<std::string> datacenters_;
  Layout layout_;
  /// Nodes that can have it only from others, who may know a later one.
  std::set<int> wiped_;
  std::vector<Placement> placements_;
  std::uint64_t operation_count_ = 0;
  std::map<OperationId, Reply> replies_;
  std::uint64_t trace_hash_ = 0;
  std::vector<SimEvent> trace_;
};

}  // namespace dynakv
