#include "dynakv/protocol/requests/reads/read_phase.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {

ReadPhase::ReadPhase(ObjectKind kind, int required, const std::vector<NodeId>& owners)
    : tally_(required, owners), joined_(kind), owner_count_(owners.size()) {}

void ReadPhase::ask_fallback(const NodeId& node) { tally_.ask(node); }

bool ReadPhase::count_empty_fallbacks() {
  const auto count = tally_.success_count() + std::ssize(empty_fallbacks_);
  counts_empty_fallbacks_ = !answers_.empty() && count >= tally_.required();
  sometimes(Sometimes::read_met_with_one_owner, counts_empty_fallbacks_);
  return counts_empty_fallbacks_;
}

QuorumState ReadPhase::state() const {
  if (groups_.count() == 0) return tally_.state();
  JointCount count(groups_);
  for (const auto& [owner, in] : groups_.members()) {
    const auto has_answered = [&node = owner](const auto& each) { return each.first == node; };
    if (std::any_of(answers_.begin(), answers_.end(), has_answered)) count.add_yes(in);
    if (tally_.is_pending(owner)) count.add_open(in);
  }
  return count.state();
}

bool ReadPhase::lacks_without(std::size_t count) const {
  const auto in_reach = static_cast<std::size_t>(tally_.success_count()) + owners_pending().size();
  return in_reach < static_cast<std::size_t>(tally_.required()) + count;
}

void ReadPhase::set_incomplete(const NodeId& owner) {
  if (!is_incomplete(owner)) incomplete_.push_back(owner);
}

bool ReadPhase::is_incomplete(const NodeId& owner) const {
  return std::ranges::find(incomplete_, owner) != incomplete_.end();
}

void ReadPhase::add_answer(const NodeId& owner, const Hash128& digest) {
  if (is_incomplete(owner)) {
    sometimes(Sometimes::amnesic_copy_not_counted);
    if (tally_.add_failure(owner)) errors_.push_back({owner, ErrorCode::not_ready});
    return;
  }
  // An owner whose copy changed meanwhile may answer with a second digest.
  if (!tally_.add_success(owner)) return;
  if (!has_fallbacks() || is_owner(owner)) answers_.emplace_back(owner, digest);
}

bool ReadPhase::is_known(const Hash128& digest) const {
  return std::ranges::find(known_digests_, digest) != known_digests_.end();
}

Status ReadPhase::add_object(const NodeId& owner, Bytes encoded) {
  if (!tally_.is_pending(owner)) return {};
  if (encoded.empty() && !is_owner(owner) && !canary(Canary::fallback_not_found_counts)) {
    tally_.add_failure(owner);
    empty_fallbacks_.push_back(owner);
    return {};
  }
  const Hash128 digest = digest_of_object(encoded);
  if (canary(Canary::read_misses_delete)) {
    const auto head = decode_object_head(encoded);
    if (head && head->context == joined_.object().context()) encoded.clear();
  }
  if (!is_known(digest)) {
    if (const Status added = joined_.add(std::move(encoded)); !added) {
      add_failure(owner, ErrorCode::corruption);
      return added;
    }
    known_digests_.push_back(digest);
  }
  waiting_.erase(owner);
  add_answer(owner, digest);
  resolve_waiting();
  return {};
}

CopyKind ReadPhase::compare(BytesView encoded) const {
  if (encoded.empty()) return CopyKind::empty;
  const auto copy = decode_object(encoded);
  if (!copy) return CopyKind::none;
  if (joined_.is_absent()) return CopyKind::first;
  const Object before = joined_.object();
  Object both = before;
  join_as(joined_.kind(), both, *copy);
  if (both == before) return both == *copy ? CopyKind::equal : CopyKind::behind;
  return both == *copy ? CopyKind::ahead : CopyKind::beside;
}

CopyKind ReadPhase::compare(const Hash128& digest) const {
  // A copy that is joined already can only equal the join or be a part of it.
  return digest == digest_of_object(joined_encoded()) ? CopyKind::equal : CopyKind::behind;
}

bool ReadPhase::add_reply(Now now, const NodeId& from, ReplicaGetReply&& reply,
                          Explainer& explain) {
  if (reply.is_incomplete) set_incomplete(from);
  if (!reply.forgotten.empty()) forgotten_.join(reply.forgotten);
  if (!reply.object.empty() || reply.digest == Hash128{}) {
    const CopyKind copy = explain.is_on() ? compare(reply.object) : CopyKind::none;
    // A malformed object already counts as that owner's failure.
    const bool is_good = add_object(from, std::move(reply.object)).has_value();
    explain.note(now.steady, is_good ? ExplainKind::answered : ExplainKind::failed, from, copy);
    return false;
  }
  if (add_digest(from, reply.digest)) {
    explain.note(now.steady, ExplainKind::digest_differs, from);
    return true;
  }
  const CopyKind copy = explain.is_on() ? compare(reply.digest) : CopyKind::none;
  explain.note(now.steady, ExplainKind::digest_equal, from, copy);
  return false;
}

bool ReadPhase::add_local(Now now, const NodeId& self, Result<Bytes> encoded, Explainer& explain) {
  CopyKind copy = CopyKind::none;
  bool is_good = false;
  if (encoded) {
    if (explain.is_on()) copy = compare(*encoded);
    is_good = add_object(self, std::move(*encoded)).has_value();
  } else {
    add_failure(self, encoded.error().code);
  }
  explain.note(now.steady, is_good ? ExplainKind::answered : ExplainKind::failed, self, copy);
  return is_good;
}

void ReadPhase::add_plain_local(const NodeId& self, BytesView encoded, const Hash128& digest) {
  joined_.add_plain(encoded);
  known_digests_.push_back(digest);
  add_answer(self, digest);
}

bool ReadPhase::add_digest(const NodeId& owner, const Hash128& digest) {
  if (!tally_.is_pending(owner)) return false;
  if (is_known(digest)) {
    add_answer(owner, digest);
    return false;
  }
  waiting_[owner] = digest;
  return true;
}

void ReadPhase::add_failure(const NodeId& owner, ErrorCode code) {
  if (canary(Canary::error_counts_as_answer)) {
    tally_.add_success(owner);
    return;
  }
  if (!tally_.add_failure(owner)) return;
  waiting_.erase(owner);
  errors_.push_back({owner, code});
}

void ReadPhase::resolve_waiting() {
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    if (is_known(at->second)) {
      add_answer(at->first, at->second);
      at = waiting_.erase(at);
    } else {
      ++at;
    }
  }
}

Object ReadPhase::joined() const { return as_kind(joined_.kind(), joined_.object()); }

Bytes ReadPhase::encoded(WallTime wall) const {
  const bool may_hide = joined_.hides_something() && !canary(Canary::ended_lifetime_is_shown);
  if (!may_hide && !joined_.has_other_kind()) return joined_encoded();
  Object shown = joined();
  shown.expire(wall);
  return shown.is_absent() ? Bytes() : encode_object(shown);
}

Bytes ReadPhase::joined_encoded() const {
  sometimes(Sometimes::read_joined_copies, known_digests_.size() > 1 && !joined_.is_absent());
  return joined_.encoded();
}

bool ReadPhase::all_owners_answered() const { return answers_.size() == owner_count_; }

bool ReadPhase::is_strict() const {
  return groups_.count() > 0 ? state() == QuorumState::met
                             : static_cast<int>(answers_.size()) >= tally_.required();
}

ShortList<NodeId> ReadPhase::owners_answered() const {
  ShortList<NodeId> nodes;
  for (const auto& [owner, digest] : answers_) nodes.push_back(owner);
  return nodes;
}

std::vector<NodeId> ReadPhase::fallbacks_answered() const {
  std::vector<NodeId> nodes;
  if (!has_fallbacks()) return nodes;
  if (counts_empty_fallbacks_) nodes = empty_fallbacks_;
  for (const NodeId& node : tally_.succeeded()) {
    if (!is_owner(node)) nodes.push_back(node);
  }
  return nodes;
}

ShortList<NodeId> ReadPhase::owners_pending() const {
  ShortList<NodeId> nodes;
  for (std::size_t i = 0; i < owner_count_; ++i) {
    const QuorumTally::Asked& owner = tally_.asked()[i];
    if (owner.answer == QuorumTally::Answer::pending) nodes.push_back(owner.node);
  }
  return nodes;
}

bool ReadPhase::has_owners_pending() const {
  if (!has_fallbacks()) return !tally_.all_answered();
  return !owners_pending().empty();
}

std::vector<NodeId> ReadPhase::owners_differing() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, digest] : waiting_) {
    if (is_owner(node)) nodes.push_back(node);
  }
  return nodes;
}

std::vector<NodeId> ReadPhase::owners_behind(const Hash128& digest) const {
  std::vector<NodeId> nodes;
  for (const auto& [owner, answered] : answers_) {
    if (answered != digest) nodes.push_back(owner);
  }
  return nodes;
}

}  // namespace dynakv
