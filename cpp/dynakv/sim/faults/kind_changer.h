// Makes a bucket an `lww` bucket while clients write to it, and checks that its keys stay usable.
//
// The Oracle assumes one kind per key, so it does not see these keys. When all has healed, each key
// must be readable, show an acknowledged value unless it was deleted, and accept a delete.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv {

class KindChanger {
 public:
  /// All must outlive it, and it must outlive the simulation's last step.
  KindChanger(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle) {}

  /// Before the first step.
  void schedule();
  /// True when the reply is that of one of its operations.
  bool take(const Reply& reply);
  /// When everything has healed.
  void check_end();

 private:
  void change();
  void start(int client, SimOperation operation, const Bytes& written_key = {});
  /// Runs the operation to its end. Nothing: it failed, and that was reported unless faults explain
  /// it.
  std::optional<Reply> perform(const Bytes& key, SimOperation operation);
  /// Nothing: the read failed.
  std::optional<bool> has_value(const Bytes& key);

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  /// With the key of each put.
  std::map<OperationId, Bytes> pending_;
  std::optional<Reply> last_reply_;
  std::set<Bytes> acknowledged_;
  std::set<Bytes> deleted_;
};

}  // namespace dynakv
