// I1, I2, I24: an acknowledged write stays until it is superseded, a deleted value never returns,
// tombstones are eventually reaped, and each store keeps its durability contract.
#include <algorithm>

#include "dynakv/sim/oracle/checker.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::checks {
namespace {

class DurabilityChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_item_listed(const Started& started, const GetReply& reply, const Object& item) override {
    on_read(started, reply, item);
  }

  void on_read(const Started& started, const GetReply&, const Object& object) override {
    check_not_back(started.key, object, started.at, "a read");
  }

  void check_disks() override {
    for (int node = 0; node < simulation().node_count(); ++node) {
      const std::string& broken = simulation().node(node).disk().broken_promise();
      if (!broken.empty()) {
        report("I24", "the store of node " + std::to_string(node) + " " + broken);
      }
    }
  }

  void check_reaped() override {
    // Owners that stay divergent, corrupt or in recovery need their tombstones.
    const bool has_proof = plan().simulation.protocol.anti_entropy.is_on &&
                           !cluster().has_lasting_damage() && !plan().exceeds_loss_budget;
    for (const auto& [key, past] : history().keys()) {
      if (!has_proof || cluster().is_register(key)) continue;
      const std::vector<NodeId> owners = cluster().owners_of(key);
      // The tombstone must keep hiding an older replica on a former owner.
      bool is_needed = false;
      for (int node = 0; node < simulation().node_count(); ++node) {
        const NodeId& id = simulation().node(node).id();
        const bool is_owner = std::find(owners.begin(), owners.end(), id) != owners.end();
        is_needed = is_needed || (!is_owner && cluster().is_behind_damage(node, key));
      }
      if (is_needed) continue;
      for (const NodeId& owner : owners) {
        const int node = cluster().whole_owner(owner);
        const auto copy = node < 0 ? std::nullopt : cluster().copy_of(node, key);
        if (!copy || copy->is_absent() || copy->live_count() > 0) continue;
        report("I2",
               "node " + std::to_string(node) + " still keeps the tombstone of " + key.text());
      }
    }
  }

  void check_end() override {
    for (const auto& [key, past] : history().keys()) {
      if (!past.acked.empty()) check_key_at_end(key);
    }
  }

 private:
  // I2: the object holds no value covered by a tombstone that was reaped before `since`.
  void check_not_back(const SimKey& key, const Object& object, Instant since,
                      const std::string& where) {
    if (cluster().is_register(key) || plan().exceeds_loss_budget) return;
    const KeyHistory& past = history().of(key);
    for (const Sibling& sibling : object.siblings()) {
      const bool was_reaped =
          std::any_of(past.reaped.begin(), past.reaped.end(), [&](const auto& reaped) {
            return reaped.first < since && reaped.second.covers(sibling.dot);
          });
      if (!was_reaped) continue;
      // An owner that missed the end of the round keeps the expired value, which is invisible.
      const auto event = past.events.find(sibling.dot);
      if (event != past.events.end() && history().may_have_expired(event->second)) continue;
      report("I2", where + " of " + key.text() + " shows " + sibling.payload.value +
                       ", which was deleted and reaped");
    }
  }

  // I1, I2: the disks together reflect every acknowledged put and delete.
  void check_key_at_end(const SimKey& key) {
    const Object object = cluster().joined(key);
    for (int node = 0; node < simulation().node_count(); ++node) {
      const auto copy = cluster().copy_of(node, key);
      sometimes(SimSometimes::copies_differ_at_end, copy && !copy->is_absent() && *copy != object);
    }
    check_not_back(key, object, simulation().now(), "the disks");
    const KeyHistory& past = history().of(key);
    for (const Acked& acked : past.acked) {
      if (plan().exceeds_loss_budget) {
        sometimes(SimSometimes::acked_write_lost,
                  !history().has_reached(key, object, acked.reached));
        continue;
      }
      const auto& siblings = object.siblings();
      if (const Sibling* back = acked.reached.find_gone(object)) {
        report("I2", back->payload.value + " of " + key.text() + " is back after its delete");
        continue;
      }
      const Dot& dot = acked.reached.dot;
      if (!history().has_reached(key, object, acked.reached)) {
        report("I1", "the copies of " + key.text() + " together have forgotten " + to_string(dot));
        continue;
      }
      if (cluster().is_register(key) || dot.counter == 0) continue;
      const bool held = std::ranges::find(siblings, dot, &Sibling::dot) != siblings.end();
      const Event& event = past.events.at(dot);
      if (!held && !history().may_be_gone(past, event)) {
        report("I1", "the acknowledged " + event.value + " of " + key.text() + " is lost");
      }
    }
  }
};

}  // namespace

std::unique_ptr<Checker> make_durability_checker(const Evidence& evidence) {
  return std::make_unique<DurabilityChecker>(evidence);
}

}  // namespace dynakv::checks
