#include "dynakv/sim/oracle/run_history.h"

#include <algorithm>
#include <tuple>

#include "dynakv/domain/object/observation.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/repair/reap_messages.h"

namespace dynakv::checks {
namespace {

/// How many earlier reads of a key a client may take a context from.
constexpr std::size_t kReadsKept = 4;

}  // namespace

const Sibling* Reached::find_gone(const Object& object) const {
  if (!left) return nullptr;
  for (const Sibling& sibling : object.siblings()) {
    if (covered.covers(sibling.dot) && !left->contains(sibling.dot)) return &sibling;
  }
  return nullptr;
}

void RunHistory::note_started(OperationId id, Started operation) {
  if (operation.planned.kind != PlannedKind::get) {
    Write& write = writes_[operation.value];
    write.key = operation.key;
    write.value = operation.value;
    write.flow = operation.flow;
    write.kind = operation.planned.kind;
    write.has_lifetime = operation.planned.ttl > Duration{};
    write.begun = operation.at;
    write.deadline = operation.at + cluster_.timeout_of(operation);
    const Context* saw = context_of({operation.flow, operation.key});
    const bool saw_nothing = saw == nullptr || saw->empty();
    write.reads_first = write.kind == PlannedKind::overwrite ||
                        write.kind == PlannedKind::blind_remove ||
                        (write.kind == PlannedKind::remove && saw_nothing);
    keys_[operation.key].writes.push_back(&write);
  }
  pending_[id] = std::move(operation);
}

void RunHistory::count(const Reply& reply) {
  if (holds_alternative<GetReply>(reply.outcome)) ++answered_gets_;
  if (holds_alternative<WriteReply>(reply.outcome)) ++acked_writes_;
  if (holds_alternative<ErrorReply>(reply.outcome)) ++failed_operations_;
}

std::optional<Started> RunHistory::note_ended(const Reply& reply) {
  auto entry = pending_.extract(reply.operation);
  if (entry.empty()) return std::nullopt;
  Started& started = entry.mapped();
  Outcome outcome = Outcome::pending;
  count(reply);
  if (holds_alternative<WriteReply>(reply.outcome)) {
    outcome = Outcome::acknowledged;
  } else if (const auto* error = get_if<ErrorReply>(&reply.outcome)) {
    outcome = error->in_doubt ? Outcome::in_doubt : Outcome::failed;
  }
  if (started.planned.kind != PlannedKind::get) {
    Write& write = writes_.at(started.value);
    write.ended = cluster_.simulation().now();
    write.outcome = outcome;
    if (outcome == Outcome::failed) write.has_untold_read = false;
  }
  return std::move(started);
}

void RunHistory::note_try(int client, RequestId id, const WriteRequest& request) {
  Write& write = writes_.at(request.value);
  ++write.tries;
  if (request.has_deadline) timed_tries_[{client, id}] = &write;
  const bool has_condition = request.precondition != Precondition::none;
  if (has_condition) write.has_untold_read = true;
  if (has_condition || write.reads_first) keys_.at(write.key).has_conditions = true;
  note_seen(write, request.context);
  write.has_retry = write.has_retry || request.is_retry();
  for (const Dot& dot : write.dots) {
    if (request.context.covers(dot)) keys_.at(write.key).events.at(dot).is_replaced_by_retry = true;
  }
}

void RunHistory::note_withdrawal(const WriteRequest& request) {
  const SimKey key{Bytes(request.head.key), Bytes(request.head.bucket)};
  for (auto& [dot, event] : keys_.at(key).events) {
    if (request.context.covers(dot)) event.is_replaced_by_retry = true;
  }
}

void RunHistory::note_expired_try(int client, RequestId id) {
  if (const auto expired = timed_tries_.extract({client, id})) --expired.mapped()->tries;
}

void RunHistory::note_seen(Write& write, const Context& seen) {
  if (std::find(write.seen.begin(), write.seen.end(), seen) != write.seen.end()) return;
  write.seen.push_back(seen);
  for (auto& [dot, event] : keys_.at(write.key).events) {
    const bool is_known = !event.superseders.empty() && event.superseders.back() == &write;
    const bool is_own = event.value == write.value;
    if (!is_known && !is_own && seen.covers(dot)) event.superseders.push_back(&write);
  }
}

void RunHistory::note_event(const SimKey& key, const Dot& dot, const Bytes& value) {
  KeyHistory& history = keys_[key];
  const auto [at, is_new] = history.events.try_emplace(dot);
  Event& event = at->second;
  // A covering context may come first: an event sent to no replica is known only by its reply.
  if (is_new) event = {.dot = dot, .superseders = superseders_of(history, dot)};
  if (!event.value.empty() || value.empty()) return;
  event.value = value;
  if (const auto write = writes_.find(value); write != writes_.end()) {
    write->second.dots.push_back(dot);
    const Dot& kept = write->second.acknowledged_dot;
    if (kept.counter != 0 && history.forgotten.covers(kept)) write->second.has_late_attempt = true;
    // A WriteNotice can bring a dot into a later try before any message shows its value.
    if (std::erase(event.superseders, &write->second) != 0) event.is_replaced_by_retry = true;
  }
}

void RunHistory::note_payload(const SimKey& key, const Sibling& sibling) {
  Event& event = keys_.at(key).events.at(sibling.dot);
  event.stamp = sibling.payload.written_at;
  // A register's tombstone has lost the expiry along with the value.
  if (!sibling.deleted) event.expires_at_ms = sibling.payload.expires_at_ms;
}

// The reply's context covers what was read. After a retry it may belong to the other try.
void RunHistory::note_told_read(const Started& started, const WriteReply& reply) {
  Write& write = writes_.at(started.value);
  if (!write.has_untold_read || write.tries != 1) return;
  write.has_untold_read = false;
  note_seen(write, reply.context);
}

const Acked& RunHistory::note_acknowledged(const Started& started, const WriteReply& reply) {
  const Simulation& simulation = cluster_.simulation();
  KeyHistory& history = keys_.at(started.key);
  Acked& acked = history.acked.emplace_back();
  acked.begun = started.at;
  acked.at = simulation.now();
  // Each list is in order of arrival, and the coordinator's own replica comes first.
  if (!reply.acked.empty()) acked.coordinators.push_back(simulation.host_of(reply.acked.front()));
  if (!reply.hinted.empty()) {
    acked.coordinators.push_back(simulation.host_of(reply.hinted.front().node));
  }
  acked.w = cluster_.quorum_of(started);
  acked.is_by_default = started.planned.quorum.is_default();
  acked.in = cluster_.datacenters_of(started, reply.acked);
  acked.is_strict = reply.is_strict;
  for (const NodeId& owner : reply.acked) acked.holders.push_back(simulation.host_of(owner));
  Reached& reached = acked.reached;
  reached.dot = reply.dot;
  if (reply.dot.counter != 0) {
    reached.covered.add_isolated(reply.dot);
  } else {
    reached.left.emplace();
  }
  Write& write = writes_.at(started.value);
  write.acknowledged_dot = reply.dot;
  write.applied = write.seen;
  // A delete whose last round fails returns the reply to the one before, with its survivors.
  if (is_remove(write.kind) && write.seen.size() > 1 && reply.has_siblings &&
      !reply.context.descends(write.seen.back().events())) {
    write.applied.pop_back();
  }
  for (const Context& seen : write.applied) reached.covered.join(seen);
  if (cluster_.is_register(started.key)) reached.stamp = history.events[reply.dot].stamp;
  if (started.flow != FlowId{}) session_contexts_[{started.flow, started.key}].join(reply.context);
  return acked;
}

RetryCounts RunHistory::retries() const {
  RetryCounts counts;
  for (const auto& [value, write] : writes_) {
    const Dot& kept = write.acknowledged_dot;
    if (!write.has_retry || kept.counter == 0 || cluster_.is_register(write.key)) continue;
    const KeyHistory& history = of(write.key);
    const std::vector<const Write*>& of_kept = history.events.at(kept).superseders;
    const auto has_missed_retry = [&](const Write* other) {
      return other->outcome == Outcome::acknowledged && std::ranges::count(of_kept, other) == 0;
    };
    const auto was_replaced = [&](const Dot& dot) {
      return std::ranges::any_of(history.events.at(dot).superseders, has_missed_retry);
    };
    ++counts.all;
    counts.repeated += std::ranges::any_of(write.dots, was_replaced) ? 1 : 0;
    counts.late += write.has_late_attempt ? 1 : 0;
  }
  return counts;
}

void RunHistory::note_read(const Started& started, const Object& shown) {
  if (started.flow == FlowId{}) return;
  const SessionKey session{started.flow, started.key};
  if (!cluster_.is_register(started.key)) session_contexts_[session] = shown.context();
  std::vector<Context>& reads = session_reads_[session];
  if (reads.size() == kReadsKept) reads.erase(reads.begin());
  reads.push_back(shown.context());
  observations_[session] = encode_observation(observe_read(shown, WallTime{}));
}

void RunHistory::note_reaped(const ReapRequest& request) {
  if (request.stage != ReapStage::drop) return;
  for (const ReapItem& item : request.items) {
    if (item.bucket == kRetypedBucket || item.bucket == kClearedBucket ||
        item.bucket == kTypedBucket || is_strong_bucket(item.bucket) || item.expired_by_ms != 0) {
      continue;
    }
    KeyHistory& history = keys_[{item.key, item.bucket}];
    history.forgotten.join(item.context);
    if (item.lives_on) continue;
    // Every member receives the request, some more than once.
    const bool is_new = history.reaped.empty() || history.reaped.back().second != item.context;
    if (is_new) history.reaped.emplace_back(cluster_.simulation().now(), item.context);
  }
}

const KeyHistory& RunHistory::of(const SimKey& key) const {
  static const KeyHistory kUntouched;
  const auto found = keys_.find(key);
  return found != keys_.end() ? found->second : kUntouched;
}

const Context* RunHistory::context_of(const SessionKey& session) const {
  const auto found = session_contexts_.find(session);
  return found != session_contexts_.end() ? &found->second : nullptr;
}

const std::vector<Context>* RunHistory::reads_of(const SessionKey& session) const {
  const auto found = session_reads_.find(session);
  return found != session_reads_.end() ? &found->second : nullptr;
}

std::vector<const Write*> RunHistory::superseders_of(const KeyHistory& history, const Dot& dot) {
  std::vector<const Write*> superseders;
  for (const Write* write : history.writes) {
    if (std::any_of(write->seen.begin(), write->seen.end(),
                    [&](const Context& seen) { return seen.covers(dot); })) {
      superseders.push_back(write);
    }
  }
  return superseders;
}

bool RunHistory::may_be_superseded(const KeyHistory& history, const Event& event) const {
  if (!event.superseders.empty()) return true;
  const auto maker = writes_.find(event.value);
  if (maker != writes_.end() && maker->second.has_retry) {
    if (maker->second.acknowledged_dot != event.dot) return true;
  } else if (event.is_replaced_by_retry) {
    return true;
  }
  if (!history.has_conditions) return false;
  const Instant begun = maker != writes_.end() ? maker->second.begun : Instant{};
  return std::any_of(history.writes.begin(), history.writes.end(), [&](const Write* write) {
    // I28: a write cannot supersede a value that was written after it ended.
    return write->has_untold_read && write->value != event.value && begun < write->ended;
  });
}

bool RunHistory::may_have_expired(const Event& event) const {
  if (event.expires_at_ms != 0) {
    return event.expires_at_ms <=
           cluster_.walls_at(cluster_.simulation().now()).latest.milliseconds;
  }
  const auto write = writes_.find(event.value);
  return write != writes_.end() && write->second.has_lifetime;
}

bool RunHistory::has_seen(const SimKey& key, const Object& object, const Context& seen) const {
  const Context events = seen.events();
  Context known = of(key).forgotten;
  known.join(object.context());
  if (known.descends(events)) return true;
  known.join(cluster_.forgotten_on_disks(key));
  return known.descends(events);
}

bool RunHistory::has_reached(const SimKey& key, const Object& object,
                             const Reached& reached) const {
  if (object.kind() == ObjectKind::siblings) {
    return has_seen(key, object, reached.covered) && reached.find_gone(object) == nullptr;
  }
  if (object.siblings().empty()) return reached.dot.counter == 0;
  const Sibling& winner = object.siblings().front();
  return std::tie(winner.payload.written_at, winner.dot) >= std::tie(reached.stamp, reached.dot);
}

bool RunHistory::had_lasting_value(const SimKey& key, Instant at) const {
  const KeyHistory& history = of(key);
  const bool may_be_removed = std::ranges::any_of(history.writes, [](const Write* write) {
    return is_remove(write->kind) || write->has_lifetime;
  });
  const BucketProperties& bucket = cluster_.bucket_of(key);
  const int r = bucket.r.resolve(bucket.n).value_or(bucket.n);
  return !may_be_removed && std::ranges::any_of(history.acked, [&](const Acked& acked) {
    return acked.at < at && acked.is_strict && acked.in.empty() && acked.w + r > bucket.n;
  });
}

}  // namespace dynakv::checks
