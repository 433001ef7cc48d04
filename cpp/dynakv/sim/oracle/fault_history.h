// The faults of a simulated run that weaken the cluster's guarantees: which nodes lost acknowledged
// data, when each detected that, and when processes were killed.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "dynakv/sim/oracle/run_history.h"

namespace dynakv::checks {

class FaultHistory {
 public:
  explicit FaultHistory(const Simulation& simulation) : simulation_(simulation) {}

  void node_lost_data(int node, FaultKind how);
  void process_ended(int node, ProcessEnd how);
  /// Records which nodes have detected their data loss by now.
  void note_recognised();

  bool has_lost_data(int node) const { return last_losses_.contains(node); }
  bool has_lost_data_since(int node, Instant since) const;
  bool has_any_loss() const { return !last_losses_.empty(); }
  /// Whether some node that loses data in this run had not detected that by `at`.
  bool had_unrecognised_loss(Instant at) const;
  /// Whether the read counted a node that had lost data and not detected that. With
  /// `also_recovered`, any node that has lost data.
  bool counted_a_forgetful_copy(const Started& started, const GetReply& reply,
                                bool also_recovered) const;
  /// Whether the write's coordinator may have been killed before it had reached every owner.
  bool was_killed_after(const Acked& acked) const;

 private:
  /// A node answers without the data that it lost until it detects the loss.
  struct Loss {
    /// The process that lost the data; only a later one can detect that.
    std::uint64_t run = 0;
    bool can_be_recognised = true;
    std::optional<Instant> recognised_at;
  };

  const Simulation& simulation_;
  /// When each node in `losses_`, and each with corrupt objects, last lost data.
  std::map<int, Instant> last_losses_;
  std::map<int, Loss> losses_;
  std::map<int, std::vector<Instant>> kills_;
};

}  // namespace dynakv::checks
