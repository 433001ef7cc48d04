// The operators of a simulated run: clients that change the layout while everything else goes on.
//
// Some changes give a bucket without keys other properties. That touches no data, but each request
// under way begins again, and nodes must agree on what comes after what. Others give slots to other
// owners, drawn at random: more of them at once than any planner would move. Members leave, and
// come back as newcomers with an empty disk. Now and then a move is given up while it is under way.
// Buckets with keys get another N. Some nodes that lost their disks are called dead before they are
// back.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "dynakv/sim/plan/plan.h"

namespace dynakv {

class LayoutChanger {
 public:
  /// Both must outlive it, and it must outlive the simulation's last step.
  LayoutChanger(const Plan& plan, Simulation& simulation) : plan_(plan), simulation_(simulation) {}

  /// Before the first step.
  void schedule();
  /// True when the reply is that of a change.
  bool take(const Reply& reply);

 private:
  struct Pending {
    PlannedChange planned;
    /// It ends the move in progress; the dead member is removed next.
    bool is_first_step = false;
  };

  /// Half of the deaths happen during another change.
  void schedule_change_before(const PlannedChange& death);
  void change(const PlannedChange& planned);
  /// What the client wishes; nothing when that cannot be now.
  std::optional<Layout> other_bucket(const Layout& present);
  std::optional<Layout> other_owners(const Layout& present, const PlannedChange& planned);
  static std::optional<Layout> other_quorums(const Layout& present, const PlannedChange& planned);
  std::optional<Layout> other_copies(const Layout& present, const PlannedChange& planned);
  std::optional<Layout> without_host(const Layout& present, const PlannedChange& planned);
  bool is_known_to_survivors(const Layout& present, const Member& dead) const;
  /// Members, and some of those that could be, in the order of their ids.
  std::vector<Member> with_newcomers(const Layout& present, Random& random) const;

  const Plan& plan_;
  Simulation& simulation_;
  std::map<OperationId, Pending> pending_;
  std::uint64_t count_ = 0;
};

}  // namespace dynakv
