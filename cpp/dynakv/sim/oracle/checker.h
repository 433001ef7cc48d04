// A checker verifies one property of a simulated run. The Oracle calls its hooks; the checker reads
// the shared history and the disks, keeps any state that only it needs, and reports violations.
//
// To add one, derive a class from Checker in its own source file, declare its factory at the end
// of this file, and add the factory to `kCheckers` in oracle.cc.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "dynakv/sim/oracle/cluster_probe.h"
#include "dynakv/sim/oracle/fault_history.h"
#include "dynakv/sim/oracle/run_history.h"

namespace dynakv {

struct Violation {
  std::string invariant;
  std::string detail;
  Instant at;
};

namespace checks {

/// What all checkers of a run share. The referents must outlive them.
struct Evidence {
  const ClusterProbe& cluster;
  const RunHistory& history;
  const FaultHistory& faults;
  std::vector<Violation>& violations;
};

/// A get or put of kClearedBucket, which the history does not record.
struct ClearedAccess {
  Bytes key;
  /// Of a put: unique in the run. Empty for a get.
  Bytes value;
  FlowId flow{};
  /// The last clear that the client knew of when it began.
  LayoutVersion cleared{};
  /// A read of all owners after the faults have ended.
  bool is_final = false;
};

class Checker {
 public:
  explicit Checker(const Evidence& evidence) : evidence_(evidence) {}
  virtual ~Checker() = default;

  // Called before the history records the occurrence.
  virtual void on_started(const Started&) {}
  /// A client sends a write: once for each try.
  virtual void on_write_sent(const WriteRequest&, const Write&) {}
  /// A read returned this object.
  virtual void on_read(const Started&, const GetReply&, const Object&) {}
  /// A page of a range read returned this item, or covered its key without returning it.
  virtual void on_item_listed(const Started&, const GetReply&, const Object&) {}
  virtual void on_item_skipped(const Started&, const GetReply&) {}
  /// A sibling was observed. Its event is recorded, its timestamp and expiry are not yet.
  virtual void on_sibling(const SimKey&, const Sibling&) {}

  // Called after the history has recorded the occurrence.
  /// An operation ended, with any outcome. Precedes the hook for the outcome.
  virtual void on_ended(const Started&) {}
  virtual void on_acknowledged(const Started&, const WriteReply&, const Acked&) {}
  virtual void on_error(const Started&, const ErrorReply&) {}
  /// A dot was observed with this value, possibly not for the first time.
  virtual void on_event(const SimKey&, const Dot&, const Bytes& /*value*/) {}
  /// A node sends this object to a replica or a fallback.
  virtual void on_object_sent(const SimKey&, const Object&) {}
  /// A host sends any message.
  virtual void on_message(int /*from*/, const Message&) {}
  /// A host sends a request or an object of kClearedBucket. on_message() does not see these.
  virtual void on_cleared_message(const Message&) {}
  virtual void on_cleared_access(const ClearedAccess&, const Reply&) {}

  // The phases of a run; the methods of Oracle with the same names say when each is due.
  virtual void check_disks() {}
  virtual void check_settled() {}
  virtual void check_convergence() {}
  virtual void check_reaped() {}
  virtual void check_end() {}

 protected:
  const Simulation& simulation() const { return cluster().simulation(); }
  const Plan& plan() const { return cluster().plan(); }
  const ClusterProbe& cluster() const { return evidence_.cluster; }
  const RunHistory& history() const { return evidence_.history; }
  const FaultHistory& faults() const { return evidence_.faults; }
  void report(const std::string& invariant, const std::string& detail) {
    evidence_.violations.push_back({invariant, detail, simulation().now()});
  }

 private:
  Evidence evidence_;
};

std::unique_ptr<Checker> make_causality_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_clear_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_condition_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_convergence_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_coverage_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_durability_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_expiry_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_freshness_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_layout_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_outcome_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_overlap_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_provenance_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_quorum_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_recovery_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_register_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_retry_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_session_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_sibling_bound_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_space_checker(const Evidence& evidence);
std::unique_ptr<Checker> make_summary_checker(const Evidence& evidence);

}  // namespace checks
}  // namespace dynakv
