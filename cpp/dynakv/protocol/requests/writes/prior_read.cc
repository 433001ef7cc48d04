#include "dynakv/protocol/requests/writes/prior_read.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/requests/writes/typed_write.h"
#include "dynakv/protocol/routing/cluster_clock.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {

PriorRead::PriorRead(Now now, const Needs& needs, const WritePlan& plan, PendingWrite& write,
                     Outbox& out)
    : phase_(write.kind(), plan.r.count_of(write.route.bucket.n), write.route.owners),
      peers_(needs.peers),
      is_best_effort_(plan.reads_best_effort),
      needs_owner_(write.request.precondition == Precondition::overwrite &&
                   !is_typed_write(write.request, write.kind())),
      has_distant_owners_(!write.route.datacenters.empty()) {
  const NodeId& self = needs.identity.id();
  const Route& route = write.route;
  if (is_typed_write(write.request, write.kind()) && route.others.empty()) {
    // Two clocks may be on opposite sides of the cluster's time.
    long_expired_ms_ = now.wall.milliseconds - 2 * kClockToleranceMs;
  }
  if (plan.r.is_by_datacenter()) phase_.set_groups(route.read_groups(plan.r, self));
  auto local = needs.objects.load_encoded(write.key());
  if (!needs.identity.copy_counts(write.key().bucket, route.slot())) phase_.set_incomplete(self);
  const bool local_ok = phase_.add_local(now, self, std::move(local), write.explain);
  ShortList<NodeId> asked;
  for (const NodeId& owner : route.owners) {
    if (owner == self) continue;
    if (needs.peers.is_usable(owner)) {
      asked.push_back(owner);
      write.explain.note(now.steady, ExplainKind::sent, owner);
    } else {
      phase_.add_failure(owner, ErrorCode::no_nodes_available);
      write.explain.note(now.steady, ExplainKind::skipped, owner);
    }
  }
  if (asked.empty()) return;
  out.send(asked, write.id, ReplicaGet{write.envelope(), local_ok});
  out.allow_early();
}

bool PriorRead::add_reply(Now now, PendingWrite& write, const NodeId& from, ReplicaGetReply&& reply,
                          Outbox& out) {
  if (!phase_.is_asked(from)) return false;
  if (phase_.add_reply(now, from, std::move(reply), write.explain)) {
    sometimes(Sometimes::conditional_digest_differed);
    out.answer({from, write.id}, ReplicaGet{write.envelope(), false});
  }
  return true;
}

bool PriorRead::add_error(Now now, PendingWrite& write, const NodeId& from, ErrorCode code) {
  if (!phase_.is_asked(from)) return false;
  phase_.add_failure(from, code);
  write.explain.note(now.steady, ExplainKind::failed, from);
  return true;
}

QuorumState PriorRead::state() const {
  const QuorumState state = phase_.state();
  if (state == QuorumState::met || !is_best_effort_) return state;
  if (!phase_.has_owners_pending()) return is_sufficient() ? QuorumState::met : state;
  return awaits_only_stalled() && is_sufficient() ? QuorumState::met : QuorumState::waiting;
}

bool PriorRead::awaits_only_stalled() const {
  const auto is_stalled = [this](const NodeId& owner) { return peers_.is_stalled(owner); };
  return peers_.has_sick() && std::ranges::all_of(phase_.owners_pending(), is_stalled);
}

bool PriorRead::is_worth_completing() const {
  if (phase_.first_expiry_ms() > long_expired_ms_ || has_distant_owners_) return false;
  const auto is_sick = [this](const NodeId& owner) { return peers_.is_sick(owner); };
  return phase_.has_owners_pending() && phase_.errors().empty() &&
         std::ranges::none_of(phase_.owners_pending(), is_sick);
}

ErrorReply PriorRead::failure(bool timed_out) const {
  return quorum_not_met(phase_.tally(), timed_out, phase_.errors());
}

}  // namespace dynakv
