// Observes a simulated run and checks the invariants of docs/internals/invariants.md.
//
// The Oracle records requests, replies, replica messages and faults in a shared history, and passes
// each to one checker per property (checker.h). A violation is recorded, never thrown, so the run
// continues to its end.
//
// The keys of an `lww` bucket are registers, ordered by timestamp instead of by context. I1, I7,
// I9, I10 and I11 hold for them with "later than" in place of "has seen".
//
// When a plan exceeds its loss budget, acknowledged writes may be lost, reads may miss them, a
// deleted value may outlive every replica of its delete, and too few nodes may be left for a
// recovery. I1, I2, I10, I11 and I15 are not checked then. All other invariants are.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/sim/oracle/checker.h"

namespace dynakv {

class Oracle {
 public:
  using Started = checks::Started;

  /// Both arguments must outlive the oracle.
  Oracle(const Simulation& simulation, const Plan& plan);

  void operation_started(OperationId id, Started operation);
  void message_sent(int from, int to, const Message& message);
  void reply_came(const Reply& reply);
  /// The same two for kClearedBucket.
  void cleared_message_sent(const Message& message) {
    notify(&checks::Checker::on_cleared_message, message);
  }
  void cleared_access_ended(const checks::ClearedAccess& access, const Reply& reply) {
    notify(&checks::Checker::on_cleared_access, access, reply);
  }
  /// A page of a range read covered the key. The reply has no object if the page skipped it.
  void range_covered(const Started& started, const GetReply& reply);
  /// A node's disk lost data that it had acknowledged: it no longer counts as one of I9's holders.
  void node_lost_data(int node, FaultKind how) { faults_.node_lost_data(node, how); }
  void process_ended(int node, ProcessEnd how) { faults_.process_ended(node, how); }

  /// Adds an operation that is checked elsewhere to the totals.
  void count(const Reply& reply) { history_.count(reply); }
  /// Records a violation that was found elsewhere.
  void report(const std::string& invariant, const std::string& detail);

  /// Due at any time.
  void check_disks() { notify(&checks::Checker::check_disks); }
  /// Due when all faults have healed, before anything is read.
  void check_settled() { notify(&checks::Checker::check_settled); }
  /// Due after that, when every key has been read once.
  void check_convergence() { notify(&checks::Checker::check_convergence); }
  /// Due after that, when the cluster has had time to reap its tombstones.
  void check_reaped() { notify(&checks::Checker::check_reaped); }
  /// Due last, when every operation has ended. Includes check_disks().
  void check_end();

  const std::vector<Violation>& violations() const { return violations_; }
  std::size_t pending_count() const { return history_.pending().size(); }
  std::uint64_t acked_writes() const { return history_.acked_writes(); }
  std::uint64_t answered_gets() const { return history_.answered_gets(); }
  checks::RetryCounts retries() const { return history_.retries(); }
  std::uint64_t failed_operations() const { return history_.failed_operations(); }

  /// Whether the session has a context for the key, which a delete would carry.
  bool flow_saw(FlowId flow, const SimKey& key) const {
    return history_.context_of({flow, key}) != nullptr;
  }
  /// The contexts of the session's last few reads of the key, oldest first, or null.
  const std::vector<Context>* flow_read(FlowId flow, const SimKey& key) const {
    return history_.reads_of({flow, key});
  }
  /// Of the last of these reads. REQUIRES: there is one.
  const Bytes& last_observation(FlowId flow, const SimKey& key) const {
    return history_.observation_of({flow, key});
  }
  /// Whether a scan that began at `begun` must list the key.
  bool must_be_listed(const SimKey& key, Instant begun) const;
  /// The keys whose owners have different copies.
  std::ptrdiff_t uneven_key_count() const;

  // See ClusterProbe.
  bool is_register(const SimKey& key) const { return cluster_.is_register(key); }
  bool has_lasting_damage() const { return cluster_.has_lasting_damage(); }
  bool is_only_copy_corrupt(const SimKey& key) const { return cluster_.is_only_copy_corrupt(key); }
  std::optional<Object> common_copy(const SimKey& key) const { return cluster_.common_copy(key); }

 private:
  template <typename Hook, typename... Arguments>
  void notify(Hook hook, const Arguments&... arguments) {
    for (const auto& checker : checkers_) ((*checker).*hook)(arguments...);
  }
  void read_returned(const Started& started, const GetReply& reply);
  void write_acknowledged(const Started& started, const WriteReply& reply);
  void object_sent(const Envelope& envelope, const Bytes& encoded);
  void observe_event(const SimKey& key, const Dot& dot, const Bytes& value);
  void observe_siblings(const SimKey& key, const Object& object);

  checks::ClusterProbe cluster_;
  checks::RunHistory history_;
  checks::FaultHistory faults_;
  std::vector<Violation> violations_;
  std::vector<std::unique_ptr<checks::Checker>> checkers_;
  /// The object last sent to a replica. One that goes to several replicas is examined once.
  Bytes last_object_;
};

}  // namespace dynakv
