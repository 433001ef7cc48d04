#include "dynakv/protocol/requests/reads/read_fan_out.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/layout/ring.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {

RecentObject* ReadFanOut::Shared::plain_replica(const KeyRef& key, const Route& route,
                                                ReadNeed need) const {
  RecentObject* own = objects.recent(key, need);
  if (!own || !own->is_plain(route.bucket.kind) || !identity.copy_counts(key.bucket, key.slot())) {
    return nullptr;
  }
  objects.note_hit(*own);
  return own;
}

void ReadFanOut::prepare(Now now, PendingRead& read) {
  wants_digests_ = read_local(now, read);
  // With several datacenters, the first owners may be the farthest from this node.
  if (read.repair == ReadRepair::off && read.route.datacenters.empty()) choose_reserve(read);
}

bool ReadFanOut::read_local(Now now, PendingRead& read) {
  const Route& route = read.route;
  if (read.answers.is_asked(self())) {
    RecentObject* own = read.explain.is_on()
                            ? nullptr
                            : shared_->plain_replica(read.key(), route, need_of(read.request));
    if (own != nullptr) {
      read.answers.add_plain_local(self(), own->encoded(), own->digest());
      return true;
    }
    auto local = shared_->objects.load_encoded(read.key());
    if (local && !shared_->identity.copy_counts(read.key().bucket, route.slot())) {
      read.answers.set_incomplete(self());
    }
    return read.answers.add_local(now, self(), std::move(local), read.explain);
  }
  read.answers.ask_fallback(self());
  const auto kept = shared_->hints.find(route.owners, read.key(), route.bucket.kind);
  Result<Bytes> encoded = kept ? Result<Bytes>(kept->is_absent() ? Bytes() : encode_object(*kept))
                               : Result<Bytes>(fail(kept.error()));
  read.answers.add_local(now, self(), std::move(encoded), read.explain);
  return false;
}

void ReadFanOut::choose_reserve(const PendingRead& read) {
  const QuorumTally& tally = read.answers.tally();
  int needed = tally.required() - tally.success_count();
  for (const NodeId& owner : read.route.owners) {
    if (owner == self() || !shared_->peers.is_usable(owner)) continue;
    if (shared_->peers.is_sick(owner) || needed-- <= 0) reserve_.push_back(owner);
  }
}

void ReadFanOut::ask_owners(Now now, PendingRead& read, Outbox& out) {
  ShortList<NodeId> asked;
  ShortList<NodeId> down;
  for (const NodeId& owner : read.route.owners) {
    if (owner == self() || std::ranges::find(reserve_, owner) != reserve_.end()) continue;
    const bool is_usable = shared_->peers.is_usable(owner);
    (is_usable ? asked : down).push_back(owner);
    read.explain.note(now.steady, is_usable ? ExplainKind::sent : ExplainKind::skipped, owner);
  }
  if (!asked.empty()) out.send(asked, read.id, ReplicaGet{read.envelope(), wants_digests_});
  for (const NodeId& owner : down) {
    ask_fallback(now, read, out);
    read.answers.add_failure(owner, ErrorCode::no_nodes_available);
  }
  if (read.repair == ReadRepair::blocking) ask_other_group(read, out);
}

void ReadFanOut::ask_other_group(const PendingRead& read, Outbox& out) {
  ShortList<NodeId> asked;
  for (const NodeId& owner : read.route.others) {
    if (!read.route.is_owner(owner) && shared_->peers.is_usable(owner)) asked.push_back(owner);
  }
  if (!asked.empty()) out.send(asked, read.id, ReplicaGet{read.envelope(), true});
}

void ReadFanOut::add_reply(Now now, PendingRead& read, const NodeId& from, ReplicaGetReply&& reply,
                           Outbox& out) {
  if (reply.is_incomplete && !read.answers.is_incomplete(from)) ask_fallback(now, read, out);
  if (read.answers.add_reply(now, from, std::move(reply), read.explain)) {
    sometimes(Sometimes::digest_differed);
    if (!shared_->links.is_distant(from)) {
      out.answer({from, read.id}, ReplicaGet{read.envelope(), false});
    } else if (std::ranges::count(deferred_, from) == 0) {
      deferred_.push_back(from);
    }
  }
}

void ReadFanOut::fetch_deferred(Now now, const PendingRead& read, Outbox& out) {
  const bool only_repairs = has_quorum_ && read.repair != ReadRepair::blocking;
  if (only_repairs && shared_->links.is_busy(now.steady)) return;
  for (const NodeId& owner : std::vector(deferred_)) {
    if (read.answers.is_fetching(owner)) {
      if (is_on_its_way(now.steady, read, owner)) continue;
      out.send(owner, read.id, ReplicaGet{read.envelope(), false});
    }
    std::erase(deferred_, owner);
  }
}

bool ReadFanOut::is_on_its_way(Instant now, const PendingRead& read, const NodeId& owner) const {
  const auto& fetching = read.answers.fetching();
  return std::ranges::any_of(fetching, [&](const auto& each) {
    const auto& [other, digest] = each;
    return digest == fetching.at(owner) && std::ranges::count(deferred_, other) == 0 &&
           (timed_out_ == 0 || shared_->peers.may_be_in_transit(now, other, now));
  });
}

void ReadFanOut::ask_reserve(Now now, PendingRead& read, Outbox& out) {
  ShortList<NodeId> asked;
  for (const NodeId& owner : reserve_) {
    if (shared_->peers.is_usable(owner)) {
      asked.push_back(owner);
      read.explain.note(now.steady, ExplainKind::sent, owner);
    } else {
      ask_fallback(now, read, out);
      read.answers.add_failure(owner, ErrorCode::no_nodes_available);
    }
  }
  reserve_.clear();
  sometimes(Sometimes::read_asked_spared_owner);
  if (!asked.empty()) out.send(asked, read.id, ReplicaGet{read.envelope(), true});
}

void ReadFanOut::ask_fallback(Now now, PendingRead& read, Outbox& out) {
  const Route& route = read.route;
  if (!route.is_sloppy || has_quorum_) return;
  while (fallbacks_used_ < route.fallbacks.size()) {
    const NodeId& node = route.fallbacks[fallbacks_used_++];
    if (!shared_->peers.is_usable(node) || read.answers.is_asked(node)) continue;
    read.answers.ask_fallback(node);
    sometimes(Sometimes::read_asked_fallback);
    read.explain.note(now.steady, ExplainKind::sent, node);
    return out.send(node, read.id, HintGet{read.envelope(), route.owners});
  }
}

void ReadFanOut::time_out(Now now, PendingRead& read, bool only_stalled, Outbox& out) {
  static_assert(kWalkLength < 64);
  const auto& asked = read.answers.tally().asked();
  const std::size_t overdue_count = only_stalled ? 0 : asked.size();
  // The list grows by the fallbacks, which may be stalled too.
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto [node, answer] = asked[i];
    if (answer != QuorumTally::Answer::pending || (timed_out_ >> i & 1) != 0) continue;
    if (i >= overdue_count && !shared_->peers.is_stalled(node)) continue;
    timed_out_ |= std::uint64_t{1} << i;
    read.explain.note(now.steady, ExplainKind::silent, node);
    ask_fallback(now, read, out);
  }
  fetch_deferred(now, read, out);
}

bool ReadFanOut::is_exhausted(const PendingRead& read) const {
  const auto& asked = read.answers.tally().asked();
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto& [node, answer] = asked[i];
    if (answer != QuorumTally::Answer::pending) continue;
    // An owner that is known to differ may only be sending a large object.
    const bool is_sending = read.answers.is_fetching(node) && !shared_->peers.is_stalled(node);
    if ((timed_out_ >> i & 1) == 0 || is_sending) return false;
  }
  return true;
}

}  // namespace dynakv
