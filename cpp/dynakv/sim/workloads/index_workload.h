// Creates, queries and drops indexes of a plan's buckets while everything else goes on.
//
// A plan's values are no JSON, so its nodes read each as a record with two fields. All have the
// same `all`, so a query by it must list what a scan must (I52). `some` changes with the value, and
// the entries on every disk must follow it (I51).
#pragma once

#include <map>
#include <optional>
#include <set>

#include "dynakv/sim/oracle/oracle.h"

namespace dynakv {

/// Prepares the nodes, if the plan has indexes.
void add_indexes(const Plan& plan, SimulationOptions& options);

class IndexWorkload {
 public:
  /// All must outlive it, and it must outlive the simulation's last step.
  IndexWorkload(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle) {}

  /// Before the first step.
  void schedule();
  /// True if the reply is that of one of its requests.
  bool take(const Reply& reply);
  /// When everything has healed.
  void check_end();

 private:
  struct Query {
    int client = 0;
    ScanQuestion question;
    Instant begun;
    std::set<Bytes> keys;
  };

  /// Creates the index, or drops it if it exists.
  void toggle(int client, const Bytes& bucket, BytesView index);
  void begin(int client, const Bytes& bucket, bool is_reversed);
  void ask(Query query);
  void take_page(Query query, const ScanReply& page);
  void check_disks();

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  /// Nothing for a change of the layout.
  std::map<OperationId, std::optional<Query>> pending_;
  int running_count_ = 0;
  /// Of the last query; empty if it has succeeded.
  std::string refusal_;
};

}  // namespace dynakv
