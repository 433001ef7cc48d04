#include "dynakv/protocol/requests/writes/write_plan.h"

#include <utility>

#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/requests/writes/condition_vote.h"
#include "dynakv/protocol/requests/writes/typed_write.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv {
namespace {

/// Makes the write quorum include the owners that a ConditionVote needs. Returns its size.
QuorumSize raise_to_majority(WriteRequest& request, Route& route) {
  const int n = route.bucket.n;
  const QuorumSize w = w_of(request, route.bucket);
  const bool is_larger = !w.is_by_datacenter() && w.count_of(n) > n / 2 + 1;
  if (is_larger || canary(Canary::fallback_counts_as_owner)) return w;
  if (!w.is_by_datacenter() && w.count_of(n) <= n / 2) {
    request.w = QuorumSize::majority();
  }
  request.head.mode = QuorumMode::strict;
  route.is_sloppy = false;
  return w_of(request, route.bucket);
}

}  // namespace

bool needs_no_replica(const WriteRequest& request, const Route& route) {
  if (is_typed_write(request, route.bucket.kind)) return dependence_of(request) == Dependence::none;
  if (request.precondition == Precondition::none) return request.kind != WriteKind::merge;
  return request.precondition == Precondition::if_context && request.accepts_one_owner;
}

std::variant<WritePlan, ErrorReply> WritePlanner::plan(Now now, WriteRequest& request,
                                                       Route& route) const {
  const BucketProperties& bucket = route.bucket;
  QuorumSize w = w_of(request, bucket);
  if (const auto fits = w.resolve(bucket.n); !fits) return refused(fits.error());
  if (now.wall.is_disputed(request.expires_at_ms)) return refused(disputed_expiry_error());
  TypedRead read{r_of(request, bucket)};
  const bool is_typed = is_typed_write(request, bucket.kind);
  if (is_typed) {
    read = plan_typed_write(request, route);
    w = w_of(request, bucket);
    // Its timestamp may be too early for a deadline that only the other owners know.
    if (now.wall.uncertainty_ms != 0) read.is_best_effort = read.is_blind = false;
  } else if (is_operation(request.kind)) {
    return refused(not_typed_error(request.head.bucket, bucket.kind));
  } else if (needs_vote(request, bucket.kind)) {
    w = raise_to_majority(request, route);
  } else if (request.accepts_one_owner && route.is_sloppy && !needs_owners(read.r)) {
    read.is_best_effort = true;
    read.is_blind = needs_no_replica(request, route);
  }
  const auto refuse = [&](const QuorumReach& reach, bool is_strict) {
    ErrorReply refusal = quorum_unavailable(reach, !is_strict);
    if (request.head.explain) {
      Explainer begun = begin_explain(now, self, route, {reach.required, is_strict});
      refusal.explain = explain_refusal(std::move(begun), now, route, peers);
    }
    return refusal;
  };
  const QuorumReach reach = reach_of(route, w, peers, self);
  const QuorumNeed need{reach.required, !route.is_sloppy};
  sometimes(Sometimes::write_refused_early, reach.alive < reach.required);
  if (reach.alive < reach.required) return refuse(reach, need.is_strict);

  const bool must_read = (is_typed || request.precondition != Precondition::none) &&
                         (!read.is_blind || route.is_owner(self));
  if (request.kind == WriteKind::merge && !route.is_holder(self)) {
    // The actor of a hint vouches for nothing that was made elsewhere.
    return refuse({reach.required, peers.usable_count(route.owners, self)}, true);
  }
  if (must_read) {
    // Only owners can say what is not there (B34).
    const int owners_alive = peers.usable_count(route.owners, self);
    const int r = read.is_best_effort || read.r.is_by_datacenter() ? 1 : read.r.count_of(bucket.n);
    if (!route.is_owner(self) || owners_alive < r) return refuse({r, owners_alive}, true);
  }
  return WritePlan{w, need, must_read, read.r, read.is_best_effort};
}

}  // namespace dynakv
