#include "dynakv/protocol/requests/read_repair.h"

#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/sometimes.h"

namespace dynakv {

void ReadRepairTracker::begin_blocking(Bytes object) {
  shown_ = std::move(object);
  shown_digest_ = digest_of_object(shown_);
}

std::vector<NodeId> ReadRepairTracker::plan_blocking(const ReadPhase& phase) {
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

bool ReadRepairTracker::is_held_by(const QuorumGroups& groups) const {
  JointCount held(groups);
  for (const auto& [owner, in] : groups.members()) {
    if (is_holder(owner)) held.add_yes(in);
  }
  return held.state() == QuorumState::met;
}

bool ReadRepairTracker::lacks_space(const QuorumGroups& groups) const {
  JointCount possible(groups);
  for (const auto& [owner, in] : groups.members()) {
    if (std::ranges::count(full_, owner) == 0) possible.add_yes(in);
  }
  return !full_.empty() && possible.state() != QuorumState::met;
}

std::vector<NodeId> ReadRepairTracker::plan_background(const ReadPhase& phase,
                                                       BytesView joined) const {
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

void ReadRepairTracker::note_sent(const NodeId& owner) {
  sent_.push_back(owner);
  unacknowledged_.push_back(owner);
}

void ReadRepairTracker::note_local_repair(const NodeId& self, bool is_stored) {
  sent_.push_back(self);
  if (is_stored) note_holder(self);
}

void ReadRepairTracker::note_holder(const NodeId& owner) {
  if (!is_holder(owner)) holders_.push_back(owner);
}

}  // namespace dynakv
