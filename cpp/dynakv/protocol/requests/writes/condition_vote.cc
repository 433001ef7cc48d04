#include "dynakv/protocol/requests/writes/condition_vote.h"

#include <algorithm>
#include <vector>

#include "dynakv/domain/object/observation.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"

namespace dynakv {

Premise premise_of(const WriteRequest& request, const Object& found, bool is_adopted) {
  Premise premise{.seen = request.context,
                  .write_id = request.write_id,
                  .live = decode_observation(request.observation).value().live};
  std::vector<Dot> others;
  for (const Sibling& each : found.siblings()) {
    const bool is_attempt =
        request.write_id != 0 && write_of(each.payload.write_id) == write_of(request.write_id);
    if (!is_attempt) others.push_back(each.dot);
  }
  const bool holds_attempt = others.size() < found.siblings().size();
  if (!holds_attempt && !is_adopted) {
    premise.seen.join(found.context());
  } else if (holds_attempt && request.precondition == Precondition::if_absent) {
    // An earlier attempt has judged the condition, on at most the events that have left no value.
    premise.seen = found.context().without(others);
  }
  return premise;
}

ConditionVote::ConditionVote(const Premise& premise, BytesView stored)
    : premise_(encode_premise(premise)),
      own_(premise.own),
      is_lost_(own_.counter != 0 && has_rival(premise_, stored)),
      has_rival_(is_lost_) {}

void ConditionVote::begin(const Route& route, QuorumSize w, const NodeId& self) {
  voters_ = route.majority_groups(w, self);
  votes_ = JointCount(voters_);
}

void ConditionVote::add(const Route& route, const NodeId& node, Rivalry rivalry) {
  has_rival_ = has_rival_ || rivalry == Rivalry::found;
  if (rivalry == Rivalry::found || (rivalry == Rivalry::unknown && route.is_owner(node))) return;
  const auto voter = std::ranges::find(voters_.members(), node, &QuorumGroups::Member::node);
  if (voter != voters_.members().end()) {
    votes_.add_yes(voter->groups);
  } else if (canary(Canary::fallback_counts_as_owner)) {
    votes_.add_yes(1);
  }
}

QuorumState ConditionVote::state(const Replication& copies) const {
  if (is_lost_) return QuorumState::failed;
  if (votes_.state() == QuorumState::met) return QuorumState::met;
  const std::vector<NodeId> responsive =
      has_rival_ ? copies.waiting_owners() : std::vector<NodeId>();
  JointCount count = votes_;
  for (const auto& [owner, in] : voters_.members()) {
    const bool is_open = has_rival_ ? std::ranges::count(responsive, owner) != 0
                                    : copies.owner_awaited_at(owner) == owner;
    if (is_open || canary(Canary::fallback_counts_as_owner)) count.add_open(in);
  }
  return count.state();
}

void ConditionVote::explain(ErrorReply& error) const {
  if (!is_lost_ && votes_.state() == QuorumState::met) return;
  if (has_rival_) {
    sometimes(Sometimes::condition_met_rival);
    error.losing_dot = own_;
    error.error.message =
        "another write of the key reached some owners first, so no majority has confirmed the "
        "condition; this write may have been applied too; read the key before you repeat it";
  } else if (error.received >= error.required) {
    error.error.message =
        "too few complete owners answered to confirm the condition; the write may have been "
        "applied";
  }
}

}  // namespace dynakv
