#include "dynakv/protocol/repair/held_slots.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"

namespace dynakv {
namespace {

/// Slots that one request asks for: 12 KB.
constexpr std::size_t kSlotsAskedMax = 512;

/// Who is to have the slot's copies: `required` of both groups of owners while it moves.
QuorumGroups owners_of(const ClusterView& view, Slot slot, int n, int required) {
  QuorumGroups groups(view.owners(slot, n), required);
  const std::vector<NodeId> others = view.other_owners(slot, n);
  if (!others.empty()) groups.add(others, required);
  return groups;
}

}  // namespace

bool has_copies(const MerkleTrees& trees, const SlotCopies& copies) {
  const auto digests = trees.sure_digests_of(static_cast<Slot>(copies.slot));
  const auto own = digests.find(copies.n);
  return own != digests.end() && own->second == copies.digest;
}

void HeldSlots::begin(int n_min) {
  n_min_ = n_min;
  // While some N changes, the two groups of owners need not be alike in how many are enough.
  next_ = view_.layout().move.buckets.empty() ? 0 : kSlotCount;
  asked_.clear();
  found_.clear();
}

int HeldSlots::required(int n) const {
  const Layout& layout = view_.layout();
  int w = 1;
  const auto add = [&](const BucketProperties& bucket) {
    if (bucket.n == n) w = std::max(w, bucket.w.resolve(n).value_or(n));
  };
  for (const auto& [name, bucket] : layout.buckets) add(bucket);
  return w;
}

void HeldSlots::add(Slot slot, std::set<NodeId>& owners) {
  if (view_.ring().owns(identity_.id(), slot, n_min_)) return;  // all buckets
  for (const auto& [n, digest] : trees_.sure_digests_of(slot)) {
    if (view_.ring().owns(identity_.id(), slot, n)) continue;
    const QuorumGroups groups = owners_of(view_, slot, n, required(n));
    asked_.push_back(
        {{to_number(slot), static_cast<std::uint8_t>(n), digest}, Replication(false, groups)});
    for (const auto& [owner, in] : groups.members()) {
      if (view_.is_usable(owner)) {
        owners.insert(owner);
      } else {
        asked_.back().holders.add_failed(owner);
      }
    }
  }
}

void HeldSlots::ask(Now now, RequestIds& ids, Outbox& out) {
  if (!asked_.empty() && now.steady - sent_at_ < options_.patience) return;
  asked_.clear();
  std::set<NodeId> owners;
  while (next_ < kSlotCount && asked_.size() < kSlotsAskedMax) {
    add(static_cast<Slot>(next_++), owners);
  }
  if (asked_.empty()) return;
  request_ = ids.next(identity_.progress());
  sent_at_ = now.steady;
  HandoverRequest request{view_.stamp(), {}};
  for (const Question& question : asked_) request.copies.push_back(question.copies);
  out.send(std::vector<NodeId>(owners.begin(), owners.end()), request_, std::move(request));
  decide();
}

bool HeldSlots::handle_reply(const Origin& from, const HandoverReply& reply) {
  if (asked_.empty() || from.request != request_) return false;
  note(from.node, reply.held);
  return true;
}

void HeldSlots::handle_peer_down(const NodeId& peer) { note(peer, {}); }

void HeldSlots::note(const NodeId& from, const std::vector<std::uint16_t>& held) {
  for (const std::uint16_t place : held) {
    if (place < asked_.size()) asked_[place].holders.add_held(from);
  }
  for (Question& question : asked_) question.holders.add_failed(from);
  decide();
}

void HeldSlots::decide() {
  const bool is_open = std::any_of(asked_.begin(), asked_.end(), [](const Question& question) {
    return question.holders.state() == QuorumState::waiting;
  });
  if (is_open) return;
  for (const Question& question : asked_) {
    const bool is_held = question.holders.state() == QuorumState::met;
    if (is_held || canary(Canary::moved_copies_are_dropped)) found_.push_back(question.copies);
  }
  sometimes(Sometimes::moved_slot_was_held, !found_.empty());
  asked_.clear();
}

}  // namespace dynakv
