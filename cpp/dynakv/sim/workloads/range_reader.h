// Clients that read collections page by page while everything else goes on.
//
// A page makes a statement about every key between its bounds: it either lists the item or skips
// it. The reader checks the order and the cursors, and passes each statement to the Oracle, which
// judges it against the clients' history like a get.
#pragma once

#include <map>
#include <set>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv {

class RangeReader {
 public:
  /// All must outlive it, and it must outlive the simulation's last step.
  RangeReader(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle) {}

  /// Before the first step.
  void schedule();
  /// True if the reply is that of a range read.
  bool take(const Reply& reply);
  /// When everything has healed: each collection must be readable to its end.
  void check_end();

 private:
  struct Read {
    int client = 0;
    RangeOperation operation;
    int pages_left = 0;
    /// How many more refusals a healed cluster is allowed; 0 during the faults.
    int attempts_left = 0;
    Instant asked_at;
  };

  void begin(const PlannedRange& planned);
  void ask(Read read);
  void ask_after(Duration pause, Read read);
  void check_page(const Read& read, const ItemRangeReply& page);
  /// Whether the read must fail, because it would otherwise treat a corrupt item as absent (I20).
  bool meets_lost_item(const Read& read) const;

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  /// The sort keys of the plan, by collection.
  std::map<SimKey, std::set<Bytes>> collections_;
  std::map<OperationId, Read> pending_;
  /// Reads between two pages.
  int waiting_count_ = 0;
};

}  // namespace dynakv
