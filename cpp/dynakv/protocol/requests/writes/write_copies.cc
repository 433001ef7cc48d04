#include "dynakv/protocol/requests/writes/write_copies.h"

#include <algorithm>
#include <map>
#include <utility>

#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {

void WriteCopies::send(Now now, PendingWrite& write, QuorumSize w, Bytes&& object, Outbox& out) {
  const LocalWrite& local = write.local;
  const QuorumGroups groups = write.route.write_groups(w, self());
  copies_.begin(write.route.is_sloppy, groups);
  fallbacks_used_ = 0;
  node_errors_.clear();
  distant_.clear();
  if (!local.is_owner() && copies_.is_asked(local.hinted_for())) {
    // The owner's place: the hint that this node has written.
    copies_.add_failed(local.hinted_for());
    copies_.add_stand_in(self(), local.hinted_for());
    ++shared_->hinted_count;
  }
  ConditionVote* const vote = local.vote();
  if (vote != nullptr) vote->begin(write.route, w, self());
  // Counts for nothing when the slot has moved away from here.
  if (copies_.add_held(self())) {
    if (vote != nullptr) {
      const bool counts = shared_->identity.copy_counts(write.key().bucket, write.route.slot());
      vote->add(write.route, self(), counts ? Rivalry::none : Rivalry::unknown);
    }
    write.explain.note(now.steady, local.is_owner() ? ExplainKind::acked : ExplainKind::hint_stored,
                       self(), local.hinted_for());
  }
  ShortList<NodeId> others;
  for (const auto& [owner, in] : groups.members()) {
    if (owner == self()) continue;
    if (shared_->peers.is_usable(owner)) {
      others.push_back(owner);
      write.explain.note(now.steady, ExplainKind::sent, owner);
    } else if (copies_.add_failed(owner)) {
      node_errors_.push_back({owner, ErrorCode::no_nodes_available});
      write.explain.note(now.steady, ExplainKind::skipped, owner);
    }
  }
  if (!others.empty()) {
    send_to(now, others, write, std::move(object), out);
    shared_->notifier.note_write(now, others, out);
  }
  if (!node_errors_.empty()) stand_in(now, write, out);
  if (shared_->peers.has_sick()) replace_stalled(now, write, out);
}

void WriteCopies::replace_stalled(Now now, PendingWrite& write, Outbox& out) {
  while (write.route.is_sloppy && has_fallbacks_left(write.route)) {
    std::vector<NodeId> stalled = copies_.waiting_nodes();
    std::erase_if(stalled, [this](const NodeId& node) { return !shared_->peers.is_stalled(node); });
    if (stalled.empty() || copies_.is_in_reach_without(stalled)) return;
    for (const NodeId& node : stalled) {
      copies_.add_silent(node);
      write.explain.note(now.steady, ExplainKind::silent, node);
    }
    stand_in(now, write, out);
  }
}

bool WriteCopies::add_acknowledgement(Now now, PendingWrite& write, const NodeId& from,
                                      const ReplicaPutReply& reply) {
  if (!copies_.is_asked(from)) return false;
  shared_->identity.peers().hear(from, reply.progress);
  if (write.local.is_owner()) {
    shared_->actors.check_against(write.route.slot(),
                                  Dot{write.local.actor(), reply.highest_counter});
  }
  note_relayed(now.steady, from);
  const std::size_t hints_before = copies_.hinted().size();
  if (!copies_.add_held(from)) return false;
  if (ConditionVote* vote = write.local.vote()) vote->add(write.route, from, reply.rivalry);
  const auto& hinted = copies_.hinted();
  const bool is_hint = hinted.size() > hints_before;
  write.explain.note(now.steady, is_hint ? ExplainKind::hint_stored : ExplainKind::acked, from,
                     is_hint ? hinted.back().owner : NodeId{});
  return true;
}

bool WriteCopies::add_error(Now now, PendingWrite& write, const NodeId& from,
                            const ReplicaError& error, Outbox& out) {
  note_relayed(now.steady, from);
  if (error.reap_epoch != 0 && send_again(write, from, error.reap_epoch, out)) return false;
  if (!copies_.add_failed(from)) return false;
  node_errors_.push_back({from, error.error.code});
  write.explain.note(now.steady, ExplainKind::failed, from);
  // A relay without disk space still passes the write on.
  if (error.error.code != ErrorCode::disk_full) reroute(now, write, from, out);
  stand_in(now, write, out);
  return true;
}

void WriteCopies::add_silent(Now now, PendingWrite& write, std::span<const NodeId> owners,
                             Outbox& out) {
  if (copies_.state() == QuorumState::waiting) send_past_relays(write, owners, out);
  for (const NodeId& owner : owners) {
    copies_.add_silent(owner);
    write.explain.note(now.steady, ExplainKind::silent, owner);
  }
  stand_in(now, write, out);
  replace_stalled(now, write, out);
}

void WriteCopies::settle_here(Now now, PendingWrite& write) {
  for (const NodeId& owner : copies_.unsettled_owners()) keep_hint(now, write, owner);
}

void WriteCopies::describe(WriteReply& reply) const {
  for (const NodeId& owner : copies_.acked()) reply.acked.push_back(owner);
  if (!copies_.hinted().empty()) reply.hinted = copies_.hinted();
  reply.is_strict = copies_.is_strict();
  sometimes(Sometimes::write_met_despite_failures, !node_errors_.empty());
}

ErrorReply WriteCopies::failure(const PendingWrite& write, bool timed_out) const {
  ErrorReply error = quorum_not_met(copies_, timed_out, node_errors_);
  error.alive = static_cast<std::uint16_t>(shared_->peers.usable_count(write.route.owners, self()));
  if (const ConditionVote* vote = write.local.vote()) vote->explain(error);
  return error;
}

ReplicaPut WriteCopies::put_of(const PendingWrite& write, Bytes&& object) const {
  ReplicaPut put{write.envelope(), std::move(object), write.local.actor(),
                 shared_->identity.promise_step()};
  if (const ConditionVote* vote = write.local.vote()) put.premise = vote->premise();
  return put;
}

HintPut WriteCopies::hint_of(const PendingWrite& write, const NodeId& owner, Bytes&& object) const {
  return {write.envelope(), owner, std::move(object), shared_->identity.promise_step(),
          copies_.needs_hints()};
}

void WriteCopies::send_to(Now now, std::span<const NodeId> owners, const PendingWrite& write,
                          Bytes&& object, Outbox& out) {
  const std::size_t batch_size_max = shared_->options.batch_size_max;
  ReplicaPut put = put_of(write, std::move(object));
  const auto here = write.route.datacenter_of(self());
  if (!here) return out.send_write(owners, write.id, std::move(put), batch_size_max);
  std::vector<NodeId> near;
  std::map<std::uint16_t, std::vector<NodeId>> distant;
  for (const NodeId& owner : owners) {
    const auto there = write.route.datacenter_of(owner);
    (there == here ? near : distant[there.value()]).push_back(owner);
  }
  out.send_write(near, write.id, ReplicaPut(put), batch_size_max);
  for (auto& [datacenter, others] : distant) send_distant(now, write, std::move(others), put, out);
}

void WriteCopies::send_distant(Now now, const PendingWrite& write, std::vector<NodeId> owners,
                               const ReplicaPut& put, Outbox& out) {
  SendWindows& windows = shared_->windows;
  const auto open = std::ranges::find_if(owners, [&](const NodeId& owner) {
    return !shared_->peers.is_sick(owner) && windows.has_room(now.steady, owner);
  });
  const NodeId relay = open != owners.end() ? *open : shared_->peers.healthiest(owners);
  if (!windows.has_room(now.steady, relay) && defer(now, write, owners)) return;
  for (const NodeId& owner : owners) distant_.push_back({owner, relay, {}});
  std::erase(owners, relay);
  sometimes(Sometimes::write_was_relayed, !owners.empty());
  windows.note_sent(now.steady, {relay, write.id}, put.object.size());
  if (owners.empty()) {
    out.send(relay, write.id, ReplicaPut(put));
  } else {
    out.send(relay, write.id, RelayedPut{put, self(), std::move(owners)});
  }
  out.allow_early();
}

bool WriteCopies::defer(Now now, const PendingWrite& write, const std::vector<NodeId>& owners) {
  std::vector<NodeId> deferred = owners_behind({});
  deferred.insert(deferred.end(), owners.begin(), owners.end());
  if (copies_.needs_any_of(deferred)) return false;
  sometimes(Sometimes::write_was_deferred);
  for (const NodeId& owner : owners) {
    keep_hint(now, write, owner);
    distant_.push_back({owner, {}, {}});
  }
  return true;
}

std::vector<NodeId> WriteCopies::owners_behind(const NodeId& relay) const {
  std::vector<NodeId> owners;
  for (const DistantCopy& copy : distant_) {
    if (copy.relay == relay) owners.push_back(copy.owner);
  }
  return owners;
}

void WriteCopies::reroute(Now now, const PendingWrite& write, const NodeId& relay, Outbox& out) {
  std::vector<NodeId> owners = owners_behind(relay);
  std::erase_if(distant_, [&relay](const DistantCopy& copy) { return copy.relay == relay; });
  std::erase_if(owners, [this](const NodeId& owner) {
    return copies_.owner_awaited_at(owner) != owner || !shared_->peers.is_usable(owner);
  });
  if (owners.empty()) return;
  if (auto object = write.current_object()) send_to(now, owners, write, std::move(*object), out);
}

void WriteCopies::note_relayed(Instant now, const NodeId& relay) {
  for (DistantCopy& copy : distant_) {
    if (copy.relay == relay) copy.relayed_at = now;
  }
}

bool WriteCopies::is_in_transit(Instant now, const Origin& copy, Duration timeout) const {
  const auto at = std::ranges::find(distant_, copy.node, &DistantCopy::owner);
  if (at == distant_.end()) return false;
  if (const auto relayed_at = at->relayed_at) return now - *relayed_at < timeout;
  return at->relay.is_nil() ||
         shared_->windows.is_in_transit(now, {at->relay, copy.request}, timeout);
}

void WriteCopies::send_past_relays(const PendingWrite& write, std::span<const NodeId> silent,
                                   Outbox& out) {
  std::vector<NodeId> left;
  for (const auto& [owner, relay, relayed_at] : distant_) {
    const bool is_relayed = relay != owner && !relay.is_nil();
    if (is_relayed && std::ranges::count(silent, owner) != 0) left.push_back(owner);
  }
  if (left.empty()) return;
  auto object = write.current_object();
  if (!object) return;
  sometimes(Sometimes::relay_was_passed_by);
  out.send(left, write.id, put_of(write, std::move(*object)));
}

bool WriteCopies::send_again(PendingWrite& write, const NodeId& to, std::uint64_t reap_epoch,
                             Outbox& out) {
  const NodeId owner = copies_.owner_awaited_at(to);
  if (owner.is_nil()) return false;
  auto object = write.current_object();
  if (!object) return false;
  sometimes(Sometimes::write_passed_fence_again);
  // This node holds the write, so its key cannot be reaped under an epoch that it goes to now.
  shared_->fence.follow(reap_epoch);
  write.route.layout.reap_epoch = reap_epoch;
  if (owner == to) {
    out.send(to, write.id, put_of(write, std::move(*object)));
  } else {
    out.send(to, write.id, hint_of(write, owner, std::move(*object)));
  }
  return true;
}

void WriteCopies::stand_in(Now now, PendingWrite& write, Outbox& out) {
  if (const std::vector<NodeId> deferred = owners_behind({}); copies_.needs_any_of(deferred)) {
    for (const NodeId& owner : deferred) copies_.cover(owner, false);
    reroute(now, write, {}, out);
  }
  const std::vector<NodeId> uncovered = copies_.uncovered_owners();
  const auto datacenter_of = [&](const NodeId& node) { return write.route.datacenter_of(node); };
  const auto here = datacenter_of(self());
  for (const NodeId& owner : uncovered) {
    // Hints on this node cross a long link together. Those on fallbacks would each cross it alone.
    const bool can_share = here && datacenter_of(owner) != here &&
                           std::ranges::count(uncovered, datacenter_of(owner), datacenter_of) > 1;
    if (!can_share || copies_.needs_any_of({owner})) {
      if (send_hint(now, write, owner, out)) continue;
      copies_.set_exhausted();
    }
    keep_hint(now, write, owner);
  }
}

bool WriteCopies::send_hint(Now now, PendingWrite& write, const NodeId& owner, Outbox& out) {
  const NodeId fallback = next_fallback(write.route);
  if (fallback.is_nil()) return false;
  auto object = write.current_object();
  if (!object) return false;
  copies_.add_stand_in(fallback, owner);
  ++shared_->hinted_count;
  write.explain.note(now.steady, ExplainKind::hint_sent, fallback, owner);
  out.send(fallback, write.id, hint_of(write, owner, std::move(*object)));
  return true;
}

NodeId WriteCopies::next_fallback(const Route& route) {
  while (has_fallbacks_left(route)) {
    const NodeId& node = route.fallbacks[fallbacks_used_++];
    if (shared_->peers.is_usable(node) && !copies_.is_asked(node)) return node;
  }
  return {};
}

void WriteCopies::keep_hint(Now now, const PendingWrite& write, const NodeId& owner) {
  const bool is_kept = write.local.keep_hint(now, owner, write.key(), write.route);
  // A hint that is refused leaves the owner to read repair and anti-entropy.
  sometimes(Sometimes::coordinator_kept_hint, is_kept);
  if (is_kept) ++shared_->hinted_count;
  copies_.cover(owner);
}

}  // namespace dynakv
