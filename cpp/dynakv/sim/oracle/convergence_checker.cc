// I7, I14: once the faults have ended, the owners of each key agree, hints are delivered, and
// former owners have handed over their replicas.
#include <algorithm>
#include <set>

#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class ConvergenceChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_read(const Started& started, const GetReply&, const Object&) override {
    read_last_.insert(started.key);
  }

  void on_error(const Started& started, const ErrorReply&) override {
    if (started.planned.kind == PlannedKind::get) read_last_.erase(started.key);
  }

  // Without anti-entropy, each owner needs only the writes whose coordinator was not killed (B45).
  void check_settled() override {
    read_last_.clear();  // only reads of the healed cluster count
    if (plan().simulation.protocol.anti_entropy.is_on) {
      // Anti-entropy cannot compare a slot that holds a corrupt object.
      if (cluster().has_lasting_damage()) return;
      for (const auto& [key, past] : history().keys()) check_owners_agree(key, "before any read");
      return;
    }
    // A handover reaches W owners; only anti-entropy would reach the others.
    if (!hints_suffice() || simulation().placements().size() > 1) return;
    for (const auto& [key, past] : history().keys()) {
      for (const NodeId& owner : cluster().owners_of(key)) {
        const int node = cluster().whole_owner(owner);
        const auto copy = node < 0 ? std::nullopt : cluster().copy_of(node, key);
        if (!copy) continue;
        for (const Acked& acked : past.acked) {
          if (history().has_reached(key, *copy, acked.reached) ||
              faults().was_killed_after(acked)) {
            continue;
          }
          report("I7", "node " + std::to_string(node) + " was never given " +
                           to_string(acked.reached.dot) + " of " + key.text());
          break;
        }
      }
    }
  }

  void check_convergence() override {
    check_no_leftovers();
    for (const auto& [key, past] : history().keys()) {
      // A key that could not be read has too few owners left.
      if (read_last_.contains(key)) check_owners_agree(key, "after it was read");
    }
    for (int node = 0; node < simulation().node_count(); ++node) {
      const SimNode& at = simulation().node(node);
      // A hint stays when its object is no longer readable on any node.
      const bool may_keep_hints = plan().exceeds_loss_budget && at.disk().has_damage();
      if (!at.is_running() || may_keep_hints) continue;
      const MemoryStore disk = cluster().disk_of(node);
      for (const auto& [key, record] : disk.written(Space::hints)) {
        const auto parts = parse_hint_key(key);
        // RecoveryChecker requires a repair if another owner has the object.
        const bool is_lost = parts && at.disk().known_damage().contains(
                                          object_key(KeyRef(parts->bucket, parts->key)));
        const int owner = parts && !is_lost ? simulation().host_of(parts->owner) : -1;
        if (owner >= 0 && simulation().node(owner).is_running() &&
            simulation().node(owner).id() == parts->owner) {
          report("I7", "node " + std::to_string(node) + " still keeps a hint for " +
                           simulation().node(owner).name());
        }
      }
    }
  }

 private:
  /// Whether hinted handoff alone delivers every write: no data was lost and no hint refused.
  bool hints_suffice() const {
    const HintOptions usual;
    const HintOptions& hints = plan().simulation.protocol.hints;
    return !faults().has_any_loss() && !plan().has(FaultKind::disk_full) &&
           plan().disk_capacities.empty() && !plan().has(FaultKind::no_room) &&
           hints.bytes_max >= usual.bytes_max && hints.age_max >= usual.age_max;
  }

  void check_owners_agree(const SimKey& key, const std::string& when) {
    // Some owners may never drop an expired value: a clock that is behind holds back the owners
    // that have heard it. A client that compares the replicas itself does not see that value, and
    // only anti-entropy removes it.
    const SimulationOptions& options = plan().simulation;
    std::optional<WallTime> wall;
    const bool has_slow_clock = std::ranges::any_of(plan().faults, [](const PlannedFault& fault) {
      return fault.kind == FaultKind::clock_offset && fault.amount < 0;
    });
    if (has_slow_clock && !options.protocol.anti_entropy.is_on) {
      wall = cluster().walls_at(simulation().now()).latest;
    }
    if (!cluster().do_owners_agree(key, wall)) {
      report("I7", "the owners of " + key.text() + " differ " + when);
    }
  }

  void check_no_leftovers() {
    // New owners may wait for an unreadable replica until its node is wiped.
    if (simulation().placements().size() == 1 || plan().exceeds_loss_budget ||
        cluster().has_lasting_damage()) {
      return;
    }
    for (int node = 0; node < simulation().node_count(); ++node) {
      const SimNode& at = simulation().node(node);
      if (!at.is_running() || !at.has_layout() || at.disk().has_damaged_files()) continue;
      if (at.core().layout()->move.stage != MoveStage::settled) {
        report("liveness", at.name() + " still sees slots on the move");
      }
      for (const auto& [key, past] : history().keys()) {
        const std::vector<NodeId> owners = cluster().owners_of(key);
        if (std::find(owners.begin(), owners.end(), at.id()) != owners.end()) continue;
        const auto copy = cluster().copy_of(node, key);
        if (copy && !copy->is_absent() && !cluster().is_behind_damage(node, key)) {
          report("I7", at.name() + " still keeps a copy of " + key.text() + ", which others own");
        }
      }
    }
  }

  /// The keys whose last read succeeded, counted from the end of the faults.
  std::set<SimKey> read_last_;
};

}  // namespace

std::unique_ptr<Checker> make_convergence_checker(const Evidence& evidence) {
  return std::make_unique<ConvergenceChecker>(evidence);
}

}  // namespace dynakv::checks
