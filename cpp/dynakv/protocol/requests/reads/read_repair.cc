#include "dynakv/protocol/requests/reads/read_repair.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv {

void ReadRepairer::begin_blocking(const PendingRead& read) {
  DYNAKV_CHECK(stage_ == Stage::idle);
  stage_ = Stage::blocking;
  shown_ = read.answers.joined_encoded();
  shown_digest_ = digest_of_object(shown_);
}

QuorumState ReadRepairer::continue_blocking(Now now, PendingRead& read, Outbox& out) {
  DYNAKV_CHECK(stage_ == Stage::blocking);
  std::vector<NodeId> lacking = plan_blocking(read.answers);
  if (!lacking.empty()) send(now, read, std::move(lacking), shown_, out);
  const QuorumGroups groups = read.route.groups_that_meet(
      protected_r_of(read.request, read.route.bucket), shared_->identity.id());
  // `original_r` cannot tell a read of all owners from one that repeats a read with the default R.
  const bool needs_all = read.r == QuorumSize::all();
  if (needs_all ? !full_.empty() : lacks_space(groups)) return QuorumState::failed;
  const auto holds = [this](const NodeId& owner) { return is_holder(owner); };
  bool is_held = is_held_by(groups) &&
                 (!needs_all || std::ranges::all_of(read.answers.owners_answered(), holds));
  if (canary(Canary::blocking_repair_skipped)) is_held = true;
  if (!is_held) return QuorumState::waiting;
  sometimes(Sometimes::read_waited_for_repair, !sent_.empty());
  stage_ = Stage::idle;
  return QuorumState::met;
}

std::vector<NodeId> ReadRepairer::plan_blocking(const ReadPhase& phase) {
  // No owner can be behind an empty result: a later answer with an object is ahead of it.
  std::vector<NodeId> behind =
      shown_.empty() ? std::vector<NodeId>{} : phase.owners_behind(shown_digest_);
  ShortList<NodeId> answered = phase.owners_answered();
  for (const auto& [owner, digest] : other_digests_) {
    answered.push_back(owner);
    if (!shown_.empty() && digest != shown_digest_) behind.push_back(owner);
  }
  for (const NodeId& owner : answered) {
    if (std::ranges::find(behind, owner) == behind.end()) note_holder(owner);
  }
  std::erase_if(behind, [this](const NodeId& owner) { return was_sent_to(owner); });
  return behind;
}

bool ReadRepairer::is_held_by(const QuorumGroups& groups) const {
  JointCount held(groups);
  for (const auto& [owner, in] : groups.members()) {
    if (is_holder(owner)) held.add_yes(in);
  }
  return held.state() == QuorumState::met;
}

bool ReadRepairer::lacks_space(const QuorumGroups& groups) const {
  JointCount possible(groups);
  for (const auto& [owner, in] : groups.members()) {
    if (std::ranges::count(full_, owner) == 0) possible.add_yes(in);
  }
  return !full_.empty() && possible.state() != QuorumState::met;
}

void ReadRepairer::explain_plan(Now now, PendingRead& read) {
  if (!read.explain.is_on() || read.answers.is_unanimous()) return;
  const Hash128 digest = digest_of_object(read.answers.joined_encoded());
  for (const NodeId& owner : read.answers.owners_behind(digest)) {
    read.explain.note(now.steady, ExplainKind::repair_planned, owner);
  }
}

void ReadRepairer::send_final(Now now, PendingRead& read, Outbox& out) {
  DYNAKV_CHECK(stage_ == Stage::idle && read.repair != ReadRepair::off);
  stage_ = Stage::final;
  // Hints that were read are in the join too, so agreement among owners alone is not enough.
  if (read.answers.is_unanimous()) return;
  const Bytes object = read.answers.joined_encoded();
  std::vector<NodeId> owners;
  for (const NodeId& owner : plan_final(read.answers, object)) {
    if (!shared_->links.admit_repair(now.steady, {owner, read.id}, object.size())) continue;
    owners.push_back(owner);
  }
  send(now, read, std::move(owners), object, out);
}

std::vector<NodeId> ReadRepairer::plan_final(const ReadPhase& phase, BytesView joined) const {
  const Hash128 digest = digest_of_object(joined);
  std::vector<NodeId> behind = phase.owners_behind(digest);
  // The read no longer waits for slow owners whose digest differed. Sending the join is harmless.
  const std::vector<NodeId> slow =
      joined.empty() ? std::vector<NodeId>{} : phase.owners_differing();
  sometimes(Sometimes::slow_owner_repaired, !slow.empty());
  behind.insert(behind.end(), slow.begin(), slow.end());
  if (digest == shown_digest_) {
    std::erase_if(behind, [this](const NodeId& owner) { return was_sent_to(owner); });
  }
  return behind;
}

void ReadRepairer::send(Now now, PendingRead& read, std::vector<NodeId> owners, const Bytes& object,
                        Outbox& out) {
  shared_->repaired_count += owners.size();
  sometimes(Sometimes::read_repaired, !owners.empty());
  sent_.insert(sent_.end(), owners.begin(), owners.end());
  const NodeId& self = shared_->identity.id();
  if (std::erase(owners, self) > 0) {
    // A replica that cannot be read or written stays as it is, and does not count as a holder.
    if (const auto merged = shared_->objects.merge(read.key(), read.route.bucket.kind, object)) {
      note_holder(self);
    } else {
      add_error(self, merged.error().code);
    }
  }
  for (const NodeId& owner : owners) {
    read.explain.note(now.steady, ExplainKind::repair_sent, owner);
    unacknowledged_.push_back(owner);
  }
  out.send(owners, read.id, put_of(read, object));
}

ReplicaPut ReadRepairer::put_of(const PendingRead& read, Bytes object) const {
  return {read.envelope(), std::move(object), {}, shared_->identity.progress()};
}

bool ReadRepairer::add_acknowledgement(Now now, PendingRead& read, const NodeId& from,
                                       const ReplicaPutReply& reply) {
  if (!was_sent_to(from)) return false;
  shared_->identity.peers().hear(from, reply.progress);
  std::erase(unacknowledged_, from);
  if (stage_ == Stage::blocking) {
    read.explain.note(now.steady, ExplainKind::repaired, from);
    note_holder(from);
  }
  return true;
}

void ReadRepairer::add_error(const NodeId& from, ErrorCode code) {
  std::erase(unacknowledged_, from);
  if (code == ErrorCode::disk_full) full_.push_back(from);
}

void ReadRepairer::send_again(PendingRead& read, const NodeId& owner, std::uint64_t reap_epoch,
                              Outbox& out) {
  if (!was_sent_to(owner)) return;
  sometimes(Sometimes::read_repair_passed_fence_again);
  // No round takes a key that is being read here, so none forgot it under the owner's epoch.
  shared_->fence.follow(reap_epoch);
  read.route.layout.reap_epoch = shared_->fence.epoch();
  out.send(owner, read.id,
           put_of(read, stage_ == Stage::blocking ? shown_ : read.answers.joined_encoded()));
}

void ReadRepairer::send_unacknowledged(const PendingRead& read, Outbox& out) const {
  out.send(unacknowledged_, read.id, put_of(read, read.answers.joined_encoded()));
}

bool ReadRepairer::was_sent_to(const NodeId& owner) const {
  return std::ranges::find(sent_, owner) != sent_.end();
}

bool ReadRepairer::is_holder(const NodeId& owner) const {
  return std::ranges::find(holders_, owner) != holders_.end();
}

void ReadRepairer::note_holder(const NodeId& owner) {
  if (!is_holder(owner)) holders_.push_back(owner);
}

}  // namespace dynakv
