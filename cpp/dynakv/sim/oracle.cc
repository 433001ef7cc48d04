#include "dynakv/sim/oracle.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object_format.h"
#include "dynakv/protocol/store_keys.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv {
namespace {

/// Of each flow and key: how far back a client may take a context from.
constexpr std::size_t kReadsKept = 4;

SimKey key_named_in(const Envelope& envelope) {
  return {Bytes(envelope.key), Bytes(envelope.bucket)};
}

}  // namespace

Oracle::Oracle(Simulation& simulation, const Plan& plan) : simulation_(simulation), plan_(plan) {}

void Oracle::report(const std::string& invariant, const std::string& detail) {
  violations_.push_back({invariant, detail, simulation_.now()});
}

void Oracle::operation_started(OperationId id, Started operation) {
  operation.at = simulation_.now();
  const bool is_write = operation.planned.kind != PlannedKind::get;
  flows_overlap_ =
      flows_overlap_ ||
      (is_write && std::any_of(pending_.begin(), pending_.end(), [&](const auto& other) {
         const Started& started = other.second;
         return started.planned.kind != PlannedKind::get && started.flow == operation.flow &&
                started.key == operation.key;
       }));
  if (is_write) {
    Write& write = writes_[operation.value];
    write.key = operation.key;
    write.value = operation.value;
    write.flow = operation.flow;
    write.kind = operation.planned.kind;
    write.has_lifetime = operation.planned.ttl > Duration{};
    write.begun = operation.at;
    write.deadline = operation.at + timeout_of(operation);
    const auto saw = flow_saw_.find({operation.flow, operation.key});
    const bool saw_nothing = saw == flow_saw_.end() || saw->second.empty();
    write.reads_first = write.kind == PlannedKind::overwrite ||
                        write.kind == PlannedKind::blind_remove ||
                        (write.kind == PlannedKind::remove && saw_nothing);
    histories_[operation.key].writes.push_back(&write);
  }
  pending_[id] = std::move(operation);
}

void Oracle::message_sent(int from, int to, const Message& message) {
  if (const auto* request = std::get_if<WriteRequest>(&message.body)) {
    if (from < simulation_.node_count()) return;  // forwarded: the client's own was seen
    Write& write = writes_.at(request->value);
    ++write.tries;
    if (request->has_deadline) timed_tries_[{from, message.id}] = &write;
    if (!write.reads_first) check_sent_context(*request, write);
    note_sent_context(*request, write);
  } else if (std::holds_alternative<ClockReading>(message.body)) {
    if (const auto expired = timed_tries_.extract({to, message.id})) --expired.mapped()->tries;
  } else if (const auto* put = std::get_if<ReplicaPut>(&message.body)) {
    object_sent(key_named_in(put->envelope), put->object);
  } else if (const auto* relayed = std::get_if<RelayedPut>(&message.body)) {
    object_sent(key_named_in(relayed->envelope), relayed->object);
  } else if (const auto* hint = std::get_if<HintPut>(&message.body)) {
    object_sent(key_named_in(hint->envelope), hint->object);
  } else if (const auto* reaping = std::get_if<ReapRequest>(&message.body)) {
    note_reaped(*reaping);
  } else if (const auto* digest = std::get_if<GossipDigest>(&message.body)) {
    note_layout(from, digest->head);
  }
}

// Each layout has one successor, so a version means one layout. Where more was lost than the budget
// allows, what a majority chose may have been forgotten.
void Oracle::note_layout(int from, const GossipHead& head) {
  if (from >= simulation_.node_count() || head.layout == LayoutVersion{}) return;
  const auto known = layouts_.try_emplace(head.layout, head.layout_digest).first;
  if (known->second == head.layout_digest || plan_.exceeds_loss_budget) return;
  report("I16", "two layouts were chosen as version " + std::to_string(to_number(head.layout)));
}

void Oracle::note_reaped(const ReapRequest& request) {
  if (request.stage != ReapStage::drop) return;
  for (const ReapItem& item : request.items) {
    if (item.bucket == kRetypedBucket) continue;
    History& history = histories_[{item.key, item.bucket}];
    history.forgotten.join(item.context);
    if (item.lives_on) continue;
    // Every member is told, some more than once.
    const bool is_new = history.reaped.empty() || history.reaped.back().second != item.context;
    if (is_new) history.reaped.emplace_back(simulation_.now(), item.context);
  }
}

void Oracle::check_not_back(const SimKey& key, const Object& object, Instant since,
                            const std::string& where) {
  if (is_register(key) || plan_.exceeds_loss_budget) return;
  const History& history = histories_[key];
  for (const Sibling& sibling : object.siblings()) {
    const bool was_reaped =
        std::any_of(history.reaped.begin(), history.reaped.end(), [&](const auto& reaped) {
          return reaped.first < since && reaped.second.covers(sibling.dot);
        });
    if (!was_reaped) continue;
    // An owner that missed the end of the round keeps the value, which shows nothing any more.
    const auto event = history.events.find(sibling.dot);
    if (event != history.events.end() && may_have_expired(event->second)) continue;
    report("I2", where + " of " + key.text() + " shows " + sibling.payload.value +
                     ", which was deleted and reaped");
  }
}

void Oracle::object_sent(const SimKey& key, const Bytes& encoded) {
  if (encoded == last_object_) return;
  last_object_ = encoded;
  const auto object = decode_object(encoded);
  if (!object) return report("I6", "a coordinator sent a malformed object of " + key.text());
  note_siblings(key, *object);
  check_object_order(key, *object, "a coordinator's object");
}

// I3: what a flow was handed covers no event that is alive and that it was never shown; its next
// put would destroy it unread (DESIGN §4).
void Oracle::check_sent_context(const WriteRequest& request, const Write& write) {
  const History& history = histories_.at(write.key);
  const auto& shown = flow_was_shown_[{write.flow, write.key}];
  for (const auto& [dot, event] : history.events) {
    if (!event.superseders.empty() || !request.context.covers(dot) || shown.contains(dot)) continue;
    if (const auto maker = writes_.find(event.value);
        maker != writes_.end() && maker->second.flow == write.flow) {
      continue;
    }
    if (may_be_gone(history, event)) continue;
    report("I3", "the writer of " + write.value + " was handed a context that covers " +
                     event.value + " of " + write.key.text() + ", which it was never shown");
  }
}

void Oracle::note_sent_context(const WriteRequest& request, Write& write) {
  const bool has_condition = request.precondition != Precondition::none;
  if (has_condition) write.has_untold_read = true;
  if (has_condition || write.reads_first) histories_.at(write.key).has_conditions = true;
  note_seen(write, request.context);
}

void Oracle::note_seen(Write& write, const Context& seen) {
  if (std::find(write.seen.begin(), write.seen.end(), seen) != write.seen.end()) return;
  write.seen.push_back(seen);
  for (auto& [dot, event] : histories_.at(write.key).events) {
    const bool is_known = !event.superseders.empty() && event.superseders.back() == &write;
    const bool is_own = event.value == write.value;
    if (!is_known && !is_own && seen.covers(dot)) event.superseders.push_back(&write);
  }
}

void Oracle::note_event(const SimKey& key, const Dot& dot, const Bytes& value) {
  History& history = histories_[key];
  const auto [at, is_new] = history.events.try_emplace(dot);
  Event& event = at->second;
  const auto write = writes_.find(value);
  // A context that covers it may have come first: of an event that went to no replica, the outside
  // learns from its reply.
  if (is_new) event.superseders = superseders_of(history, dot);
  if (event.value.empty() && !value.empty()) {
    event.value = value;
    if (write != writes_.end()) write->second.dots.push_back(dot);
  } else if (event.value != value && !value.empty()) {
    report("I4", "dot " + to_string(dot) + " names " + event.value + " and " + value);
  }
  const auto [owner, is_first] = key_of_dot_.emplace(dot, key);
  if (!is_first && owner->second != key) {
    report("I4", "dot " + to_string(dot) + " names events of two keys");
  }
  if (write != writes_.end() && write->second.outcome == Outcome::failed) {
    report("I13", value + " was stored although it had failed definitely");
  }
}

void Oracle::note_siblings(const SimKey& key, const Object& object) {
  for (const Sibling& sibling : object.siblings()) {
    note_event(key, sibling.dot, sibling.payload.value);
    Event& event = histories_[key].events[sibling.dot];
    if (is_register(key) && event.stamp != sibling.payload.written_at) check_stamp(sibling);
    event.stamp = sibling.payload.written_at;
    // A register forgets it with the value.
    if (!sibling.deleted) event.expires_at_ms = sibling.payload.expires_at_ms;
  }
}

std::vector<const Oracle::Write*> Oracle::superseders_of(const History& history, const Dot& dot) {
  std::vector<const Write*> superseders;
  for (const Write* write : history.writes) {
    if (std::any_of(write->seen.begin(), write->seen.end(),
                    [&](const Context& seen) { return seen.covers(dot); })) {
      superseders.push_back(write);
    }
  }
  return superseders;
}

const BucketProperties& Oracle::bucket_of(const SimKey& key) const {
  return placed().properties_of(key.bucket);
}

bool Oracle::was_resized(const Bytes& bucket) const {
  const int n = simulation_.layout().properties_of(bucket).n;
  const auto& placements = simulation_.placements();
  return std::any_of(placements.begin(), placements.end(), [&](const auto& placement) {
    return placement.layout.properties_of(bucket).n != n || placement.layout.copies_of(bucket) != n;
  });
}

QuorumSize Oracle::size_of(const Started& started) const {
  const PlannedOperation& planned = started.planned;
  const BucketProperties& bucket = bucket_of(started.key);
  const QuorumSize by_default = planned.kind == PlannedKind::get ? bucket.r : bucket.w;
  return planned.quorum.is_default() ? by_default : planned.quorum;
}

int Oracle::quorum_of(const Started& started) const {
  const QuorumSize size = size_of(started);
  const int n = bucket_of(started.key).n;
  return size.is_by_datacenter() ? 0 : size.resolve(n).value_or(n);
}

void Oracle::reply_came(const Reply& reply) {
  note_recognised();
  const auto at = pending_.find(reply.operation);
  if (at == pending_.end()) return report("I13", "an operation ended twice");
  const Started started = at->second;
  pending_.erase(at);
  const Duration late = simulation_.now() - (started.at + timeout_of(started));
  if (late > milliseconds(1)) report("liveness", "an operation ended after its deadline");
  if (started.planned.kind != PlannedKind::get) writes_[started.value].ended = simulation_.now();
  if (const auto* got = std::get_if<GetReply>(&reply.outcome)) {
    ++answered_gets_;
    check_get(started, *got);
  } else if (const auto* written = std::get_if<WriteReply>(&reply.outcome)) {
    ++acked_writes_;
    writes_[started.value].outcome = Outcome::acknowledged;
    check_write(started, *written);
  } else if (const auto* error = std::get_if<ErrorReply>(&reply.outcome)) {
    ++failed_operations_;
    if (started.planned.kind == PlannedKind::get) {
      read_last_.erase(started.key);
      if (error->error.code == ErrorCode::stale) check_stale(started);
      if (error->in_doubt) report("I13", "a failed read cannot be in doubt");
    } else if (error->in_doubt) {
      writes_[started.value].outcome = Outcome::in_doubt;
    } else {
      writes_[started.value].outcome = Outcome::failed;
      writes_[started.value].has_untold_read = false;
      if (!writes_[started.value].dots.empty()) {
        report("I13", started.value + " failed definitely (" + error->error.message +
                          ") although a coordinator had sent it");
      }
    }
  }
}

void Oracle::check_get(const Started& started, const GetReply& reply) {
  Object object(bucket_of(started.key).kind);
  if (!reply.object.empty()) {
    auto decoded = decode_object(reply.object);
    if (!decoded) return report("I20", "a read returned a malformed object");
    object = std::move(*decoded);
  }
  read_last_.insert(started.key);
  check_who_answered(started, reply);
  check_values(started.key, object);
  check_object_order(started.key, object, "a read");
  check_not_back(started.key, object, started.at, "a read");
  check_holes(started.key, object, "a read");
  check_lifetimes(started, object);
  check_not_behind(started, reply, object);
  if (started.flow != FlowId{} && !is_register(started.key)) {
    Context& saw = flow_saw_[{started.flow, started.key}];
    const bool is_all_there_is =
        reply.all_answered && bucket_of(started.key).mode == QuorumMode::strict;
    if (!is_all_there_is && !has_seen(started.key, object, saw)) {
      report("I12", "a read of " + started.key.text() + " went back behind its flow");
    }
    saw = object.context();
    check_removals(started, reply, object);
  }
  if (started.flow != FlowId{}) note_shown(started, object);
  std::set<Bytes> values;
  for (const Sibling& sibling : object.siblings()) values.insert(sibling.payload.value);
  note_points(object);
  const bool only_readers_write =
      plan_.faults.empty() && plan_.perturbations.empty() && !flows_overlap_ &&
      !histories_[started.key].has_conditions &&
      plan_.simulation.network.model == NetworkModel::stream &&
      std::none_of(plan_.operations.begin(), plan_.operations.end(), [](const auto& o) {
        return o.kind == PlannedKind::blind_put || names_context(o.kind);
      });
  if (only_readers_write && failed_operations_ == 0 &&
      values.size() > static_cast<std::size_t>(plan_.client_count)) {
    report("I8", std::to_string(values.size()) + " siblings of " + started.key.text());
  }
}

void Oracle::note_shown(const Started& started, const Object& object) {
  for (const Sibling& sibling : object.siblings()) {
    flow_was_shown_[{started.flow, started.key}].insert(sibling.dot);
  }
  std::vector<Context>& reads = flow_reads_[{started.flow, started.key}];
  if (reads.size() == kReadsKept) reads.erase(reads.begin());
  reads.push_back(object.context());
}

void Oracle::note_points(const Object& shown) const {
  sometimes(SimSometimes::read_saw_siblings, shown.siblings().size() > 1);
  sometimes(SimSometimes::read_saw_deleted_key, shown.siblings().empty() && !shown.is_absent());
  for (const Sibling& sibling : shown.siblings()) {
    const auto write = writes_.find(sibling.payload.value);
    if (write == writes_.end()) continue;
    sometimes(SimSometimes::unknown_put_visible, write->second.outcome == Outcome::in_doubt);
    sometimes(SimSometimes::read_before_acknowledged, write->second.outcome == Outcome::pending);
  }
}

namespace {

bool have_common(const std::set<int>& some, const std::set<int>& others) {
  return std::any_of(some.begin(), some.end(), [&](int each) { return others.contains(each); });
}

}  // namespace

bool Oracle::is_promised(const Started& read, const Acked& acked, const Datacenters& in) const {
  if (have_common(acked.in, in)) return true;
  const int r = quorum_of(read);
  if (!was_resized(read.key.bucket)) return acked.w + r > bucket_of(read.key).n;
  // Only the bucket's own quorums change together with its N.
  const BucketProperties& first = simulation_.layout().properties_of(read.key.bucket);
  const int default_w = first.w.resolve(first.n).value_or(first.n);
  const int default_r = first.r.resolve(first.n).value_or(first.n);
  return acked.is_by_default && read.planned.quorum.is_default() && default_w + default_r > first.n;
}

void Oracle::check_not_behind(const Started& started, const GetReply& reply, const Object& object) {
  if (plan_.exceeds_loss_budget) return;
  const BucketProperties& bucket = bucket_of(started.key);
  const int n = bucket.n;
  const int default_w = bucket.w.resolve(n).value_or(n);
  const int default_r = bucket.r.resolve(n).value_or(n);
  const int r = quorum_of(started);
  const Datacenters in = datacenters_of(started, reply.answered);
  for (const Acked& acked : histories_[started.key].acked) {
    if (acked.at >= started.at || !is_promised(started, acked, in)) continue;
    if (has_reached(started.key, object, acked.reached)) continue;
    // Sloppy quorums promise no read-after-write (DESIGN §10), and runs that never show it are too
    // weak.
    sometimes(SimSometimes::sloppy_read_was_stale, !acked.is_strict || !reply.is_strict);
    // A recovery looks for what the bucket's own W acknowledged.
    if (counted_a_forgetful_copy(started, reply, acked.in.empty() && acked.w < default_w)) continue;
    if (acked.is_strict && reply.is_strict) {
      const std::string what = acked.reached.left ? "a delete" : to_string(acked.reached.dot);
      report("I10", "a read of " + started.key.text() + " began after " + what +
                        " was acknowledged and did not see it");
    }
  }
  if (bucket.read_repair != ReadRepair::blocking || !reply.is_strict) return;
  if (was_resized(started.key.bucket) && !started.planned.quorum.is_default()) return;
  for (const Shown& shown : shown_[started.key]) {
    const bool is_promised =
        shown.in.empty() ? in.empty() && r >= shown.r : have_common(shown.in, in);
    if (shown.at >= started.at || !is_promised) continue;
    if (counted_a_forgetful_copy(started, reply, shown.r > default_r)) continue;
    if (!has_reached(started.key, object, shown.reached)) {
      report("I11", "a read of " + started.key.text() + " went back behind an earlier one");
    }
  }
  shown_[started.key].push_back({simulation_.now(), r, in, reached_by_read(started.key, object)});
}

const Sibling* Oracle::Reached::find_gone(const Object& object) const {
  if (!left) return nullptr;
  for (const Sibling& sibling : object.siblings()) {
    if (covered.covers(sibling.dot) && !left->contains(sibling.dot)) return &sibling;
  }
  return nullptr;
}

Oracle::Reached Oracle::reached_by_read(const SimKey& key, const Object& shown) const {
  Reached reached{.covered = shown.context()};
  if (is_register(key)) {
    if (shown.siblings().empty()) return reached;
    reached.stamp = shown.siblings().front().payload.written_at;
    reached.dot = shown.siblings().front().dot;
    return reached;
  }
  std::set<Dot>& left = reached.left.emplace();
  for (const Sibling& sibling : shown.siblings()) left.insert(sibling.dot);
  // A node whose clock is behind still shows these.
  for (const auto& [dot, event] : histories_.at(key).events) {
    if (may_have_expired(event)) left.insert(dot);
  }
  return reached;
}

void Oracle::check_write(const Started& started, const WriteReply& reply) {
  Acked acked;
  acked.begun = started.at;
  acked.at = simulation_.now();
  // Each list is in the order of the answers, and the coordinator's own copy comes first.
  if (!reply.acked.empty()) {
    acked.coordinators.push_back(simulation_.host_of(reply.acked.front()));
  }
  if (!reply.hinted.empty()) {
    acked.coordinators.push_back(simulation_.host_of(reply.hinted.front().node));
  }
  acked.w = quorum_of(started);
  acked.is_by_default = started.planned.quorum.is_default();
  acked.in = datacenters_of(started, reply.acked);
  acked.is_strict = reply.is_strict;
  Reached& reached = acked.reached;
  reached.dot = reply.dot;
  if (reply.dot.counter != 0) {
    note_event(started.key, reply.dot, started.value);
    reached.covered.add_isolated(reply.dot);
  } else {
    reached.left.emplace();
  }
  Write& write = writes_[started.value];
  note_told_read(reply, write);
  check_condition(started, write);
  for (const Context& seen : write.seen) reached.covered.join(seen);
  for (const NodeId& owner : reply.acked) {
    acked.holders.push_back(simulation_.host_of(owner));
  }
  if (is_register(started.key)) {
    // Where there is one owner, no message has told the stamp.
    for (const int owner : acked.holders) {
      if (const auto copy = copy_of(owner, started.key)) note_siblings(started.key, *copy);
    }
    reached.stamp = histories_[started.key].events[reply.dot].stamp;
    check_register_write(started, reply, acked);
  }
  check_holders(started, reply, reached);
  histories_[started.key].acked.push_back(acked);
  if (started.flow == FlowId{}) return;
  flow_saw_[{started.flow, started.key}].join(reply.context);
  Reached& known = flow_reached_[{started.flow, started.key}];
  if (!known.left) known.left.emplace();
  for (const Context& seen : write.seen) {
    std::erase_if(*known.left, [&](const Dot& dot) { return seen.covers(dot); });
    known.covered.join(seen);
  }
  // What a reply has told of a precondition's read includes the write itself.
  known.left->insert(reply.dot);
}

// I3: an object that knows of an event does not show what that event's writer had seen.
void Oracle::check_object_order(const SimKey& key, const Object& object, const std::string& where) {
  const History& history = histories_[key];
  for (const Sibling& sibling : object.siblings()) {
    const auto event = history.events.find(sibling.dot);
    const auto unknown = event == history.events.end() ? superseders_of(history, sibling.dot)
                                                       : std::vector<const Write*>{};
    const auto& superseders = event == history.events.end() ? unknown : event->second.superseders;
    for (const Write* superseder : superseders) {
      const auto& dots = superseder->dots;
      if (std::any_of(dots.begin(), dots.end(), [&](const Dot& dot) {
            return dot != sibling.dot && object.context().covers(dot);
          })) {
        report("I3", where + " of " + key.text() + " shows " + sibling.payload.value +
                         ", which the writer of " + superseder->value + " had seen");
      }
    }
  }
}

}  // namespace dynakv
