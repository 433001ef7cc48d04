// Clients that use counters, sets and maps in kTypedBucket during a run.
//
// The Oracle's checkers assume one dot per write, so they do not see these keys. Their histories
// are checked by sim/workloads/typed_history.h. When all has healed, the replicas of each key must
// converge, and a key that is then deleted or expires must leave nothing on any owner.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/plan/plan.h"
#include "dynakv/sim/workloads/typed_history.h"

namespace dynakv {

class TypedWorkload {
 public:
  /// All must outlive it, and it must outlive the simulation's last step.
  TypedWorkload(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle), cluster_(simulation, plan) {}

  /// Before the first step.
  void schedule();
  /// True when the reply is that of one of its operations.
  bool take(const Reply& reply);
  /// When everything has healed.
  void check_end();
  /// After that, when the cluster has had time to reap.
  void check_reaped();

 private:
  using Record = checks::TypedRecord;

  /// For the operation that starts next.
  void begin_record(const Bytes& key, Record record, Duration timeout);
  /// After half of the reads of a counter, a client soon deletes what was read.
  void schedule_delete(const Bytes& key, const Object& read, std::int64_t shown);
  void start(int client, const Bytes& key, Record record, const OperationOptions& options);
  /// Runs an operation on all owners to its end, and returns whether it succeeded.
  bool perform_on_all(const Bytes& key, Record::Kind kind);
  void check_history(const Bytes& key, std::vector<Record>& records);
  /// Whether a read quorum always includes a replica of each earlier strict write.
  bool do_quorums_intersect() const;
  bool are_all_running() const;
  void record_joined_state(const Bytes& key);

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  checks::ClusterProbe cluster_;
  std::map<Bytes, std::vector<Record>> histories_;
  /// The key and the index in its history.
  std::map<OperationId, std::pair<Bytes, std::size_t>> pending_;
  std::vector<Bytes> removed_;
  std::uint64_t reply_count_ = 0;
};

}  // namespace dynakv
