// I15, I20: long after the last fault, every node has recovered and has repaired the corrupt
// objects that it found.
#include "dynakv/base/check.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class RecoveryChecker final : public Checker {
 public:
  using Checker::Checker;

  // A needless recovery takes a node out of read quorums, so only lost data may start one.
  void check_disks() override {
    for (int i = 0; i < simulation().node_count(); ++i) {
      const SimNode& node = simulation().node(i);
      if (!node.is_running() || faults().has_lost_data(i) || node.run() == 1) continue;
      if (node.core().counters().at("rollbacks_found") != 0) {
        report("I15", node.name() + " reports a rollback, but has lost nothing that was synced");
      }
    }
  }

  void check_end() override {
    check_recovered();
    check_damage_healed();
  }

 private:
  // I15: nodes that lost data have recovered, and wiped nodes have rejoined. Both need other nodes
  // that kept their data: a majority to reassign the name, and replicas to copy from.
  void check_recovered() {
    if (plan().exceeds_loss_budget) return;
    for (int i = 0; i < simulation().node_count(); ++i) {
      const SimNode& node = simulation().node(i);
      if (!node.is_running()) {
        // A store with corrupt metadata does not open.
        if (!node.disk().has_damaged_files()) report("I15", node.name() + " does not run");
        continue;
      }
      if (!node.has_layout()) report("I15", node.name() + " has not come back into the cluster");
      // Corrupt files are detected repeatedly, and each time the slot is fetched again.
      const bool may_recover =
          node.disk().has_damaged_files() ||
          (simulation().placements().size() > 1 && cluster().has_lasting_damage());
      if (node.core().is_recovering() && !may_recover) {
        report("I15", node.name() + " has not recovered");
      }
    }
  }

  // I20: a node replaces a corrupt object if another owner has it.
  void check_damage_healed() {
    if (plan().exceeds_loss_budget || cluster().has_lasting_damage()) return;
    // A full owner can get its copy after the last recovery, and only anti-entropy notices that.
    if (!plan().disk_capacities.empty() && !plan().simulation.protocol.anti_entropy.is_on) return;
    for (int node = 0; node < simulation().node_count(); ++node) {
      const SimNode& at = simulation().node(node);
      if (!at.is_running()) continue;
      for (const Bytes& damaged : at.disk().known_damage()) {
        const auto parts = parse_object_key(damaged);
        DYNAKV_CHECK(parts.has_value());
        const SimKey key{Bytes(parts->key), Bytes(parts->bucket)};
        // The node serves no reads of keys that it no longer owns.
        if (!cluster().owns_now(at.id(), key)) continue;
        if (cluster().has_other_copy(key, node)) {
          report("I20", at.name() + " still cannot read " + key.text());
        }
      }
    }
  }
};

}  // namespace

std::unique_ptr<Checker> make_recovery_checker(const Evidence& evidence) {
  return std::make_unique<RecoveryChecker>(evidence);
}

}  // namespace dynakv::checks
