// Consumers that follow the feeds of a plan's buckets, and that crash and resume.
//
// When all has healed, a waiting consumer has read every journal to its end, and each copy finally
// equals its bucket (I50).
#pragma once

#include <list>
#include <map>
#include <optional>
#include <set>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/workloads/feed_consumer.h"

namespace dynakv {

/// Turns on the feeds of the plan's buckets, if it has consumers.
void add_feeds(const Plan& plan, SimulationOptions& options);

class FeedWorkload {
 public:
  /// All must outlive it, and it must outlive the simulation's last step.
  FeedWorkload(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle) {}

  /// Before the first step.
  void schedule();
  /// True if the reply is that of one of its requests.
  bool take(const Reply& reply);
  /// True if the watch is a consumer's.
  bool wake(WatchId watch);
  /// When everything has healed. It stops the consumers.
  void check_notices();
  /// When the cluster is idle.
  void check_end();

 private:
  void add_consumer(const Bytes& bucket, Random random);
  void start(int client, AnyOperation operation, FeedConsumer::Continuation then);
  bool lags(const FeedConsumer& consumer) const;
  /// The keys of the copy and of the nodes' disks.
  std::set<SimKey> keys_of(const FeedConsumer& consumer) const;
  /// Reads the keys, and returns those whose copies differ, each with a description.
  std::map<SimKey, std::string> differences(const FeedConsumer& consumer,
                                            const std::set<SimKey>& keys);
  void check_copy(FeedConsumer& consumer);

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  std::list<FeedConsumer> consumers_;
  std::map<OperationId, FeedConsumer::Continuation> pending_;
  bool is_healed_ = false;
};

}  // namespace dynakv
