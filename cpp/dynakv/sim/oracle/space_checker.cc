// I22: a full disk takes no new values, and reads and deletes succeed meanwhile.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/sim/oracle/checker.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::checks {
namespace {

/// A repair between datacenters takes several round trips.
constexpr Duration kAmpleTimeout = seconds(1);

class SpaceChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_message(int, const Message& message) override {
    if (plan().disk_capacities.empty()) return;
    if (const auto* put = get_if<ReplicaPut>(&message.body)) {
      note_sent(message.id, put->object);
    } else if (const auto* relayed = get_if<RelayedPut>(&message.body)) {
      note_sent(message.id, relayed->object);
    } else if (const auto* hint = get_if<HintPut>(&message.body)) {
      note_sent(message.id, hint->object);
    } else if (const auto* error = get_if<ReplicaError>(&message.body)) {
      if (error->error.code != ErrorCode::disk_full) return;
      sometimes(SimSometimes::own_writes_filled_disk);
      if (tombstones_.contains(message.id) && !values_.contains(message.id)) {
        report("I22", "a full node refused a tombstone");
      }
    }
  }

  void on_object_sent(const SimKey& key, const Object& object) override {
    if (!cluster().is_register(key) || object.siblings().empty()) return;
    const Sibling& sent = object.siblings().front();
    if (sent.deleted) {
      deletions_[key].written_at = sent.payload.written_at;
    } else if (const auto at = deletions_.find(key);
               at != deletions_.end() && sent.payload.written_at >= at->second.written_at) {
      at->second.overtaken_at = simulation().now();
    }
  }

  void on_error(const Started& started, const ErrorReply& reply) override {
    const bool is_read = started.planned.kind == PlannedKind::get;
    if (!is_read && !is_remove(started.planned.kind)) return;
    // A blocking repair must store the value that the read shows (I11).
    const bool must_repair =
        is_read && cluster().bucket_of(started.key).read_repair == ReadRepair::blocking;
    if (must_repair && reply.error.code == ErrorCode::disk_full) return;
    const bool has_met_full_disk =
        std::ranges::count(reply.node_errors, ErrorCode::disk_full, &NodeError::code) != 0;
    // The replicas of a delete that spares a concurrent value would have to store that value.
    const bool may_spare_values =
        !is_read && (!cluster().is_register(started.key) || was_overtaken(started));
    const bool is_refused = reply.error.code == ErrorCode::disk_full ||
                            (has_met_full_disk && !may_spare_values && !must_repair);
    // A plan's low limit on requests can use up the timeout in refusals.
    const bool was_shed =
        std::ranges::count(reply.node_errors, ErrorCode::overloaded, &NodeError::code) != 0 &&
        plan().simulation.protocol.admission.in_flight_max < AdmissionOptions().in_flight_max;
    const bool is_unanswered =
        !has_met_full_disk && !was_shed && must_be_answered(started) &&
        (reply.error.code == ErrorCode::timeout || reply.error.code == ErrorCode::quorum_timeout ||
         reply.error.code == ErrorCode::quorum_unavailable);
    if (!is_refused && !is_unanswered) return;
    report("I22", std::string(is_read ? "a read of " : "a delete of ") + started.key.text() +
                      " failed beside a full disk: " + reply.error.message);
  }

  void check_end() override {
    for (int node = 0; node < simulation().node_count(); ++node) {
      const SimNode& at = simulation().node(node);
      if (at.disk().key_beyond_capacity().empty()) continue;
      report("I22", at.name() + " added a value to " + printable(at.disk().key_beyond_capacity()) +
                        " while its disk was full");
    }
  }

 private:
  void note_sent(RequestId id, BytesView encoded) {
    const auto object = decode_object(encoded);
    (object && object->live_count() == 0 ? tombstones_ : values_).insert(id);
  }

  /// Whether a put replaced a register's deletion while the delete was pending. A coordinator that
  /// sends the delete again, or to a fallback, then sends that value.
  bool was_overtaken(const Started& started) const {
    const auto at = deletions_.find(started.key);
    return at != deletions_.end() && at->second.overtaken_at > started.at;
  }

  /// Nothing but small disks could make the operation fail.
  bool must_be_answered(const Started& started) const {
    return !plan().disk_capacities.empty() && plan().faults.empty() &&
           plan().hostile_connection_count == 0 && plan().perturbations.empty() &&
           plan().layout_changes.empty() &&
           plan().simulation.network.model == NetworkModel::stream &&
           plan().simulation.sync_delay_mean <= SimulationOptions().sync_delay_mean &&
           cluster().timeout_of(started) >= kAmpleTimeout;
  }

  /// The requests under which such objects were sent. Nodes may use the same ids.
  std::set<RequestId> tombstones_;
  std::set<RequestId> values_;

  /// The last deletion that was sent of a register, and when a newer value was last sent.
  struct Deletion {
    HybridTime written_at;
    Instant overtaken_at;
  };
  std::map<SimKey, Deletion> deletions_;
};

}  // namespace

std::unique_ptr<Checker> make_space_checker(const Evidence& evidence) {
  return std::make_unique<SpaceChecker>(evidence);
}

}  // namespace dynakv::checks
