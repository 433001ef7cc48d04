// How a GetCoordinator updates owners that answered with less (Dynamo §5).
#include <algorithm>
#include <utility>

#include "dynakv/domain/object_format.h"
#include "dynakv/protocol/canary.h"
#include "dynakv/protocol/get_coordinator.h"
#include "dynakv/protocol/sometimes.h"

namespace dynakv {

void GetCoordinator::repair(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (flight.repair == ReadRepair::off) return;
  // Hints that were read are in the join too, so agreement among owners alone is not enough.
  if (flight.phase.is_unanimous()) return;
  const Bytes object = flight.phase.joined_encoded();
  const Hash128 digest = digest_of_object(object);
  std::vector<NodeId> behind = flight.phase.owners_behind(digest);
  // Owners that are slow to answer are no longer waited for. Sending them the join does no harm.
  const std::vector<NodeId> slow =
      object.empty() ? std::vector<NodeId>{} : flight.phase.owners_differing();
  sometimes(Sometimes::slow_owner_repaired, !slow.empty());
  behind.insert(behind.end(), slow.begin(), slow.end());
  if (digest == flight.shown_digest) {
    std::erase_if(behind, [&](const NodeId& owner) { return flight.was_repaired(owner); });
  }
  send_repair(now, at, {std::move(behind), object}, out);
}

void GetCoordinator::note_planned_repair(Now now, Flight& flight) {
  if (!flight.explain.is_on() || flight.repair == ReadRepair::off) return;
  if (flight.phase.is_unanimous()) return;
  const Hash128 digest = digest_of_object(flight.phase.joined_encoded());
  for (const NodeId& owner : flight.phase.owners_behind(digest)) {
    flight.explain.note(now.steady, ExplainKind::repair_planned, owner);
  }
}

void GetCoordinator::send_repair(Now now, Flights::iterator at, Repair repair, Outbox& out) {
  auto& [id, flight] = *at;
  auto& [owners, object] = repair;
  repaired_count_ += owners.size();
  sometimes(Sometimes::read_repaired, !owners.empty());
  const auto self = std::find(owners.begin(), owners.end(), identity_.id());
  if (self != owners.end()) {
    owners.erase(self);
    flight.sent_repair.push_back(identity_.id());
    // A copy that cannot be read or written stays as it is, and does not count as a holder.
    if (objects_.merge(flight.key_ref(), flight.route.bucket.kind, object)) {
      add_holder(flight, identity_.id());
    }
  }
  for (const NodeId& owner : owners) {
    flight.explain.note(now.steady, ExplainKind::repair_sent, owner);
    flight.sent_repair.push_back(owner);
    flight.repairs_under_way.push_back(owner);
  }
  out.send(owners, id, ReplicaPut{flight.envelope(), object, {}, identity_.progress()});
}

void GetCoordinator::repair_again(Flights::iterator at, const NodeId& owner, std::uint64_t epoch,
                                  Outbox& out) {
  auto& [id, flight] = *at;
  if (!flight.was_repaired(owner)) return;
  sometimes(Sometimes::read_repair_passed_fence_again);
  // No round takes a key that is being read here, so none forgot it under the owner's epoch.
  fence_.follow(epoch);
  flight.route.layout.reap_epoch = fence_.epoch();
  const Bytes object =
      flight.stage == Stage::repairing ? flight.shown : flight.phase.joined_encoded();
  out.send(owner, id, ReplicaPut{flight.envelope(), object, {}, identity_.progress()});
}

void GetCoordinator::end_repair(Flights::iterator at, const NodeId& owner) {
  std::erase(at->second.repairs_under_way, owner);
  if (at->second.is_settled && at->second.repairs_under_way.empty()) forget(at);
}

void GetCoordinator::settle(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  if (!flight.is_settled) repair(now, at, out);
  if (flight.is_settled || flight.repairs_under_way.empty()) return forget(at);
  flight.is_settled = true;
  deadlines_.remove(flight.wake_at, at->first);
  flight.wake_at = now.steady + options_.hint_timeout;
  deadlines_.add(flight.wake_at, at->first, out);
}

void GetCoordinator::add_holder(Flight& flight, const NodeId& owner) {
  auto& holders = flight.holders;
  if (std::find(holders.begin(), holders.end(), owner) == holders.end()) holders.push_back(owner);
}

bool GetCoordinator::is_held(const Flight& flight) const {
  const QuorumGroups groups = flight.route.groups_that_meet(flight.r, identity_.id());
  JointCount held(groups);
  for (const auto& [owner, in] : groups.members()) {
    const auto& holders = flight.holders;
    if (std::find(holders.begin(), holders.end(), owner) != holders.end()) held.add_yes(in);
  }
  return held.state() == QuorumState::met;
}

// The reply is made now: it names the nodes whose answers are in it. An owner that answers while
// others are repaired may bring more; this read does not show that, and does not claim to.
void GetCoordinator::begin_repairing(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  flight.stage = Stage::repairing;
  flight.reply = std::make_unique<GetReply>(make_reply(now, flight));
  flight.shown = flight.phase.joined_encoded();
  flight.shown_digest = digest_of_object(flight.shown);
  continue_repairing(now, at, out);
}

void GetCoordinator::continue_repairing(Now now, Flights::iterator at, Outbox& out) {
  Flight& flight = at->second;
  // No owner can be behind an empty result: one that answers later with an object has more than was
  // shown.
  std::vector<NodeId> behind = flight.shown.empty()
                                   ? std::vector<NodeId>{}
                                   : flight.phase.owners_behind(flight.shown_digest);
  ShortList<NodeId> answered = flight.phase.owners_answered();
  for (const auto& [owner, digest] : flight.others_have) {
    answered.push_back(owner);
    if (!flight.shown.empty() && digest != flight.shown_digest) behind.push_back(owner);
  }
  for (const NodeId& owner : answered) {
    if (std::find(behind.begin(), behind.end(), owner) == behind.end()) add_holder(flight, owner);
  }
  std::vector<NodeId> lacking;
  for (const NodeId& owner : behind) {
    if (!flight.was_repaired(owner)) lacking.push_back(owner);
  }
  if (!lacking.empty()) send_repair(now, at, {std::move(lacking), flight.shown}, out);
  if (!is_held(flight) && !canary(Canary::blocking_repair_skipped)) return;
  sometimes(Sometimes::read_waited_for_repair, !flight.sent_repair.empty());
  reply(now, flight, out);
  forget_if_done(now, at, out);
}

}  // namespace dynakv
