// Clears, drops and recreates kClearedBucket while clients read and write it. The Oracle's clear
// checker judges the outcomes.
#pragma once

#include <map>
#include <optional>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv {

class BucketClearer {
 public:
  /// All must outlive it, and it must outlive the simulation's last step.
  BucketClearer(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle) {}

  /// Before the first step.
  void schedule();
  /// True when the reply is that of one of its operations.
  bool take(const Reply& reply);
  /// When everything has healed: reads every key in every session.
  void read_at_end();

 private:
  void schedule_access(Instant clear_at, Random& random);
  void clear(int client, bool is_drop);
  /// Gives the bucket the other conflict policy, if it has no properties.
  void create(int client);
  void propose(int client, const Result<Layout>& next);
  void start(int client, checks::ClearedAccess access);

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  /// Empty for a layout change.
  std::map<OperationId, std::optional<checks::ClearedAccess>> pending_;
  int value_count_ = 0;
};

}  // namespace dynakv
