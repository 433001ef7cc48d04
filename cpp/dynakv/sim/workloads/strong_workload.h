// Clients of strong buckets during a run: registers, counters, locks and banks.
//
// Their history must be linearizable whatever data the nodes lose (I36, I37). When all has healed,
// each partition must be available, at the latest after an operator has accepted the loss of a
// majority, and also while only its first owner has a fault. When everything has then been deleted,
// no node may keep a record of it (I2).
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>

#include "dynakv/sim/workloads/strong_bank.h"
#include "dynakv/sim/workloads/strong_keys.h"

namespace dynakv {

class StrongWorkload {
 public:
  /// All must outlive it, and it must outlive the simulation's last step.
  StrongWorkload(const Plan& plan, Simulation& simulation, Oracle& oracle);

  /// Before the first step.
  void schedule();
  /// True when the reply is that of one of its operations.
  bool take(const Reply& reply) { return caller_.take(reply); }
  /// Whenever the host sends a message.
  void follow_layout_of(int host);
  /// After the faults: runs until the clients have their outcomes.
  void let_requests_end();
  /// A move waits for slots that have lost a majority, until check_end() accepts the loss.
  bool holds_up_move() const;
  /// When everything has healed. `delete_others` does the same for the Redis database as this does
  /// for its own partitions.
  void check_end(const std::function<bool()>& delete_others = nullptr);
  /// After that, when the cluster has had time to reap.
  void check_reaped();

 private:
  using Ended = std::function<void(bool)>;
  using KeyVisit = void (StrongKeys::*)(const Bytes&, const Ended&);
  using BankVisit = void (StrongBank::*)(const Ended&);

  /// Repeats `begin` until it succeeds, or no retries are left.
  bool succeeds(const std::function<void(const Ended&)>& begin);
  /// One partition after the other. Returns an error, unless all have succeeded.
  std::string visit_all(KeyVisit of_key, BankVisit of_bank);
  /// Writes to the single partition while its first owner has a fault that leaves a majority.
  void check_progress();
  void accept_losses();
  bool may_have_lost_majority() const;
  bool are_all_members_running() const;
  /// One record of a strong partition that some node has; empty if there is none.
  std::string leftover() const;

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  checks::ClusterProbe cluster_;
  StrongCaller caller_;
  StrongKeys keys_{caller_};
  std::deque<StrongBank> banks_;
  std::map<int, Layout> layouts_;
  /// Members that skipped layouts with a move and a removal. They cannot tell a leave from a death,
  /// and so cannot vouch for the slots that they may have inherited.
  std::set<int> missed_removal_;
  int retries_left_ = 0;
  bool has_deleted_all_ = false;
};

}  // namespace dynakv
