#include "dynakv/protocol/strong/acceptor/owed_effects.h"

#include <algorithm>

#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/strong/canary.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {
namespace {

constexpr std::size_t kOwedPartitionCountMax = 16'384;

}  // namespace

void OwedEffects::follow_losses() {
  if (std::exchange(revision_, uses_.voter.revision()) != uses_.voter.revision()) bases_.clear();
}

bool OwedEffects::grant_vote(const KeyRef& head, Stamp base) {
  if (uses_.view.layout().move.stage != MoveStage::moving) return false;
  if (uses_.voter.is_complete(head.bucket, head.slot()) &&
      !canary(StrongCanary::complete_owner_votes_early)) {
    return false;
  }
  const Voters voters(uses_.view, head.bucket, head.slot());
  const auto self = std::ranges::find(voters.all(), uses_.identity.id(), &Voters::Voter::node);
  if (self == voters.all().end() || self->is_owner) return false;
  sometimes(StrongSometimes::joining_owner_voted);
  return canary(StrongCanary::joining_owner_owes_nothing) || add(head, base);
}

bool OwedEffects::add(const KeyRef& head, Stamp effects) {
  follow_losses();
  const std::pair key(head.slot(), PartitionName{Bytes(head.bucket), Bytes(head.key)});
  if (bases_.size() >= kOwedPartitionCountMax && !bases_.contains(key)) return false;
  Stamp& owed = bases_[key];
  owed = std::max(owed, effects);
  return true;
}

bool OwedEffects::are_held(BytesView bucket, Slot slot) {
  follow_losses();
  bool has_all = true;
  for (auto at = bases_.lower_bound({slot, {}}); at != bases_.end() && at->first.first == slot;) {
    const auto vote = at++;
    const KeyRef head = vote->first.second.head();
    if (uses_.view.layout().listed_name_of(head.bucket) != bucket) continue;
    if (uses_.partitions.is_whole(head, vote->second)) {
      bases_.erase(vote);
    } else {
      uses_.partitions.note_lagging(head, vote->second);
      has_all = false;
    }
  }
  return has_all;
}

}  // namespace dynakv::strong
