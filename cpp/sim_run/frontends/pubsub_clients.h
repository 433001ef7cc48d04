// Redis clients that publish and subscribe on the real front ends (I40).
//
// Whatever the faults, a subscriber gets only messages that were published for it, each at most
// once, and those of one connection in order. It gets every message that PUBLISH counts for it, and
// every one of its own node. In a healed cluster, it gets those of all nodes.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "sim_run/frontends/redis_connection.h"

namespace dynakv::frontend_sim {

class PubSubClients {
 public:
  /// Null if the node does not run.
  using ProcessOf = std::function<FrontendProcess*(int node)>;

  /// All must outlive it, and it must outlive the simulation's last step.
  PubSubClients(const Plan& plan, Simulation& simulation, Oracle& oracle, ProcessOf process_of)
      : plan_(plan), simulation_(simulation), oracle_(oracle), process_of_(std::move(process_of)) {}

  /// Before the first step.
  void schedule();
  /// After the faults. It closes all connections, and does nothing if it is called again.
  void check_end();

 private:
  struct Subscriber {
    RedisConnection* connection = nullptr;
    int node = 0;
    Bytes channel;
    std::optional<Instant> confirmed_at;
    /// The numbers of the messages, which rise for each publisher.
    std::set<std::size_t> received;
    std::map<const RedisConnection*, std::size_t> last_of_publisher;
  };
  struct Publication {
    const RedisConnection* connection = nullptr;
    int node = 0;
    Bytes channel;
    Instant sent_at;
    /// The words of the reply.
    std::optional<std::string> outcome;

    bool is_acknowledged() const { return outcome && !outcome->starts_with('-'); }
    bool is_refused() const {
      return outcome && !is_acknowledged() && !outcome->starts_with("-INDOUBT");
    }
  };

  /// Null unless the node runs and has a layout.
  RedisConnection* connect(int node);
  void subscribe(int node, const Bytes& channel);
  /// Some messages come from scripts, which also write.
  void publish(int node, const Bytes& channel, std::int64_t count, bool has_scripts);
  void receive(Subscriber& subscriber, const std::string& words);
  /// Runs until all publishers have their replies, and the messages have had time to arrive.
  void settle();
  void check_deliveries();
  bool does_every_node_reach_all(const Bytes& channel);
  void report(const std::string& problem) { oracle_.report("I40", problem); }

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  ProcessOf process_of_;
  Random random_ = Random(plan_.seed).stream("publish and subscribe");
  std::deque<RedisConnection> connections_;
  std::deque<Subscriber> subscribers_;
  /// A message is its index here.
  std::deque<Publication> publications_;
  int unanswered_count_ = 0;
  bool is_active_ = false;
};

}  // namespace dynakv::frontend_sim
