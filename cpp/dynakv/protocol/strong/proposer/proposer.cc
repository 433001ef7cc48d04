#include "dynakv/protocol/strong/proposer/proposer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/routing/peer_clocks.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/storage/space_rule.h"
#include "dynakv/protocol/strong/acceptor/vote_space.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {
namespace {

constexpr TimerId kTickTimer{TimerKind::proposer, 0};
constexpr Duration kTickInterval = milliseconds(20);
/// Asks are repeated after this, doubled each time, and sooner if an owner has deferred its answer.
constexpr Duration kFirstResendAfter = milliseconds(200);
constexpr Duration kResendAfterMax = seconds(2);
/// Repeating a large accept while it is still on its way would only delay it further.
constexpr Duration kResendPerByte{250};
/// A read asks all owners at the first tick after this time, and now and then to find the fastest.
constexpr Duration kWidenAfter = milliseconds(5);
constexpr std::uint64_t kFullConfirmEvery = 61;
constexpr Duration kBackoffUnit = milliseconds(10);
constexpr int kBackoffDoublingsMax = 6;
/// Of one proposal, beside those of its operations: for garbage, and for the head.
constexpr std::uint64_t kOwnStampCount = 2;
constexpr Duration kChoreTimeout = seconds(5);

ErrorReply data_loss_error(BytesView keyspace) {
  const std::string bucket = printable(bucket_of_keyspace(keyspace), kBucketNameBytesMax);
  return refused(ErrorCode::quorum_unavailable,
                 "too many owners of this partition have lost their data or are still copying it; "
                 "start the missing nodes; if they are lost permanently, resume with the remaining "
                 "data by running: dynakv bucket accept-loss " +
                     bucket);
}

}  // namespace

Proposer::Proposer(const Dependencies& dependencies, Random random)
    : shared_(dependencies.shared),
      delegation_(dependencies.shared, dependencies.copier, dependencies.health),
      chores_(dependencies.chores),
      runner_(dependencies.runner),
      random_(random) {}

MachineInputs Proposer::inputs() const {
  return {.timers = {TimerKind::proposer}, .waiter = Waiter::proposer, .keeps_requests = true};
}

void Proposer::handle_request(Now now, RoutedRequest&& request, Outbox& out) {
  Body& body = request.message.body;
  if (replies_.waiter_count >= kWaiterCountMax && wait_time_of(body) > Duration{}) {
    return out.answer(request.origin(), refused(ErrorCode::overloaded,
                                                "too many requests wait for locks or keys here"));
  }
  const RequestHead& head = *data_head_of(body);
  const auto* write = get_if<WriteRequest>(&body);
  Location location = locate(request.route.bucket, head.bucket, head.key,
                             write != nullptr && write->kind == WriteKind::lock);
  const Instant deadline = now.steady + head.time_left;
  const bool has_deadline = write != nullptr && write->has_deadline;
  const Instant start_by = has_deadline ? local_deadline(write->deadline, now) : deadline;
  // The rest of its time is for the round that confirms that it has failed.
  const Duration wait =
      std::min(wait_time_of(body), (std::min(start_by, deadline) - now.steady) / 2);
  const bool explains = head.explain;
  Active& partition = activate(std::move(location.partition));
  if (write != nullptr && write->wait.cancels && write->wait.waiter != 0) {
    partition.operations.cancel_waits([waiter = write->wait.waiter](const Operation& each) {
      return get_as<WriteRequest>(each.request).wait.waiter == waiter;
    });
  }
  Operation& operation =
      partition.operations.add(request.origin(), std::move(body), std::move(location.name));
  operation.deadline = deadline;
  operation.start_by = start_by;
  operation.wait_until = now.steady + wait;
  if (explains) {
    operation.explainer =
        begin_explain(now, self(), request.route, {partition.voters.majority(), true});
  }
}

Proposer::Active& Proposer::activate(PartitionName name) {
  auto at = active_.lower_bound(name);
  if (at == active_.end() || at->first != name) {
    at = active_.try_emplace(at, name, name, replies_);
    at->second.voters = Voters(shared_.view, name.keyspace, at->second.head.slot());
  }
  mark_ready(at->second);
  return at->second;
}

void Proposer::mark_ready(Active& partition) {
  if (!std::exchange(partition.is_ready, true)) ready_.push_back(&partition);
}

void Proposer::end_due_locks(Instant now) {
  for (PartitionName& name : lock_timers_.take_due(now, Chores::kPendingCount)) {
    const BucketProperties* bucket = shared_.view.strong_properties_of(name.keyspace);
    if (bucket == nullptr || !shared_.view.ring().owns(self(), name.head().slot(), bucket->n)) {
      lock_timers_.drop_obsolete(name, {}, now);
    } else if (!chores_.is_full()) {
      chores_.found.push_back({std::move(name), {}});
    }
  }
}

void Proposer::flush(Now now, Outbox& out) {
  if (now.steady >= lock_timers_.next_due()) end_due_locks(now.steady);
  if (succession_.has_begun()) chores_.found.clear();
  for (Location& chore : std::exchange(chores_.found, {})) {
    if (shared_.view.strong_properties_of(chore.partition.keyspace) == nullptr) continue;
    Active& partition = activate(std::move(chore.partition));
    partition.operations.add({}, {}, std::move(chore.name)).deadline = now.steady + kChoreTimeout;
  }
  if (const auto name = slices_.take_turn()) resume(now, active_.at(*name), out);
  for (std::size_t work = 0; !ready_.empty() && work < shared_.options.step_work;) {
    Active& partition = *ready_.front();
    ready_.pop_front();
    partition.is_ready = false;
    work += 1 + advance(now, partition, out);
    if (now.steady >= partition.announce_at ||
        (succession_.has_begun() && !canary(StrongCanary::stop_announces_nothing))) {
      announce(partition.name, std::exchange(partition.unannounced, 0));
    }
    if (partition.round || partition.execution || partition.is_ready) continue;
    if (!partition.operations.has_queued() && std::exchange(partition.has_garbage, false) &&
        !succession_.has_begun()) {
      partition.operations.add({}, {}, {}).deadline = now.steady + kChoreTimeout;
      mark_ready(partition);
      continue;
    }
    if (partition.operations.empty() && partition.unannounced == 0)
      active_.erase(active_.find(partition.name));
  }
  asks_.send(now, out);
  if (succession_.is_pending() && replies_.load.requests == 0 && rounds_.empty()) {
    // Waiters and chores would make it a rival of its successor.
    stop(now, out);
    succession_.hand_over(now.steady, replies_.delegated);
  }
  slices_.arm(now.steady, out);
  Instant due = lock_timers_.next_due();
  if (!active_.empty() || !snapshots_.empty()) {
    const Duration interval = active_.empty() ? seconds(1) : kTickInterval;
    due = std::min(due, now.steady + (ready_.empty() ? interval : Duration{}));
  }
  if (due < tick_at_) out.set_timer(kTickTimer, tick_at_ = due);
}

// A record with the present ballot may have been lost, and replaced by an older one.
void Proposer::follow_losses() {
  if (std::exchange(revision_, shared_.voter.revision()) == shared_.voter.revision()) return;
  ballots_.lose_all();
  snapshots_.close_all();
}

std::size_t Proposer::advance(Now now, Active& partition, Outbox& out) {
  if (partition.round || partition.execution || !partition.operations.has_queued() ||
      !may_propose(now, partition, out)) {
    return 0;
  }
  if (replies_.held_bytes >= shared_.options.held_reply_bytes) return 0;
  // It could not store its own vote yet.
  if (shared_.partitions.is_applying(partition.head)) return 0;
  auto current = shared_.partitions.load_head(partition.head);
  if (!current) {
    // A corrupt head has been erased, and the other owners have it.
    if (current.error().code == ErrorCode::corruption) return 0;
    partition.operations.refuse_all(refused(current.error()), out);
    return 0;
  }
  Ballots::Held* held = take_ballot(partition);
  if (held != nullptr && ballot_of(current->stamp) > held->ballot()) {
    ballots_.lose(partition.head.slot(), held->ballot(), current->stamp);
    held = take_ballot(partition);
  }
  if (held == nullptr) {
    partition.operations.refuse_all(
        refused(ErrorCode::internal, "the slot has used up the ballots of this layout version"),
        out);
    return 0;
  }
  const Stamp ballot = held->ballot();
  const bool is_own =
      held->is_established(partition.voters.owner_count()) && ballot_of(current->stamp) == ballot;
  if (canary(StrongCanary::own_vote_is_deferred)) partition.decided = 0;
  DYNAKV_CHECK(!is_own || current->stamp >= partition.decided);
  if (!is_own && partition.opened != ballot) {
    ++open_count_;
    begin_round(now, partition,
                {.kind = AskKind::open, .ballot = ballot, .proposed = current->stamp}, {}, out);
    return 0;
  }
  const Head& head = current->head;
  if (!shared_.partitions.is_whole(partition.head, head.last_effects()) &&
      !canary(StrongCanary::lagging_proposer_executes)) {
    if (!shared_.partitions.is_whole(partition.head, head.base)) {
      shared_.partitions.note_lagging(partition.head);
      return 0;
    }
    // The head's effects may have been decided, so they are proposed again before anything else.
    sometimes(StrongSometimes::effects_were_adopted);
    follow_clock(*current, ballot, now);
    const Stamp stamp = ++held->last_stamp;
    propose(now, partition, {{}, AskKind::accept, ballot, stamp, head.effects_id, true},
            encode_record(stamp, current->value, encode_head(head)), out);
    return 0;
  }
  return execute(now, partition, std::move(*current), *held, out);
}

Ballots::Held* Proposer::take_ballot(const Active& partition) {
  // Any read may have found the head corrupt, and erased it. It must not then pass for absent.
  follow_losses();
  return ballots_.take(partition.head.slot(), shared_.view.version(),
                       shared_.options.batch_size_max + kOwnStampCount);
}

bool Proposer::may_propose(Now now, Active& partition, Outbox& out) {
  if (!partition.voters.can_reach_quorum(shared_.view, self())) {
    refuse_unavailable(partition, out);
    return false;
  }
  const ForwardTarget delegate =
      delegation_.choose(now.steady, partition.described(), partition.lost_count > 0);
  if (!delegate.node.is_nil()) partition.operations.delegate(now, delegate, out);
  return shared_.voter.may_vote() && partition.operations.has_queued() &&
         now.steady >= partition.not_before;
}

void Proposer::refuse_unavailable(Active& partition, Outbox& out) {
  const int reachable = partition.voters.reachable_owner_count(shared_.view, self());
  const int required = partition.voters.majority();
  ErrorReply error = refused(
      ErrorCode::quorum_unavailable,
      reachable >= required
          ? "the partition is moving, and no majority of its other group of owners can be reached"
          : "a strong bucket needs " + std::to_string(required) + " of the partition's " +
                std::to_string(partition.voters.owner_count()) + " owners, but only " +
                std::to_string(reachable) + " can be reached");
  error.required = static_cast<std::uint16_t>(required);
  error.alive = static_cast<std::uint16_t>(reachable);
  partition.operations.refuse_all(error, out);
}

std::size_t Proposer::execute(Now now, Active& partition, HeadRecord current, Ballots::Held& held,
                              Outbox& out) {
  const bool lacks_space = std::exchange(partition.lacks_space, false);
  const Executor::Space space{lacks_space || !has_space_for_quorum(shared_, partition.voters),
                              lacks_space ? &shared_.options : nullptr};
  const BucketProperties* bucket = shared_.view.strong_properties_of(partition.name.keyspace);
  const bool has_keys = bucket != nullptr && bucket->is_single_partition;
  std::unique_ptr<Fiber> fiber;
  if (has_keys && runner_.interpreter() != nullptr) {
    fiber = spare_fiber_ ? std::move(spare_fiber_) : runner_.interpreter()->make_fiber();
  }
  const Draft::Source source{
      shared_.partitions, snapshots_,      lock_timers_, shared_.options.records,
      partition.name,     held.last_stamp, has_keys,     fiber.get()};
  const bool collects_garbage = !space.is_full || !is_at_floor(shared_.partitions.store());
  const Execution::Dependencies uses{partition.operations, runner_, shared_.options, space,
                                     collects_garbage};
  partition.execution =
      std::make_unique<Execution>(uses, source, std::move(current), now, std::move(fiber));
  return run_slice(now, partition, out);
}

// A draft takes its stamps from the slot's ballot, and the partition is open only under its own.
bool Proposer::is_still_valid(const Active& partition, Stamp ballot) {
  const Ballots::Held* held = take_ballot(partition);
  bool has_ballot = held != nullptr && held->ballot() == ballot;
  if (canary(StrongCanary::draft_outlives_ballot)) has_ballot = true;
  return has_ballot && !shared_.partitions.is_applying(partition.head);
}

void Proposer::resume(Now now, Active& partition, Outbox& out) {
  if (is_still_valid(partition, partition.execution->ballot())) {
    run_slice(now, partition, out);
  } else {
    discard_execution(partition);
    back_off(now, partition);
  }
  if (partition.execution) return;
  slices_.remove(partition.name);
  mark_ready(partition);
}

std::optional<TimerId> Proposer::slice_timer() const {
  return slices_.empty() ? std::nullopt : std::optional(SliceScheduler::kTimer);
}

void Proposer::discard_execution(Active& partition) {
  partition.execution.reset();
  partition.operations.requeue();
  slices_.remove(partition.name);
}

std::size_t Proposer::run_slice(Now now, Active& partition, Outbox& out) {
  const Draft& draft = partition.execution->draft();
  if (!partition.execution->advance()) {
    slices_.note_suspended(partition.name, draft.held_bytes(), draft.is_in_script());
    return draft.work();
  }
  const std::unique_ptr<Execution> execution = std::move(partition.execution);
  if (!spare_fiber_) spare_fiber_ = execution->take_fiber();
  const Stamp ballot = execution->ballot();
  OperationQueue& operations = partition.operations;
  partition.has_garbage = execution->has_garbage();
  if (draft.failure()) {
    if (draft.failure()->code == ErrorCode::corruption) {
      give_way(now, partition, *draft.failure(), out);
    } else {
      operations.refuse_all(refused(*draft.failure()), out);
    }
  } else if (auto& proposal = execution->proposal()) {
    ++proposal_count_;
    if (!operations.awaits_reply()) ++chores_.proposal_count;
    const Round round{.kind = AskKind::accept,
                      .ballot = ballot,
                      .proposed = proposal->stamp,
                      .effects_id = draft.head().effects_id,
                      .only_removes = proposal->only_removes};
    const ProposedHead head{partition.head, proposal->record.size(), round.only_removes};
    if (!execution->follows_failed_probe() && needs_probe(shared_, partition.voters, head)) {
      probe(now, partition, round, std::move(proposal->record), out);
    } else {
      propose(now, partition, round, std::move(proposal->record), out);
    }
  } else if (operations.awaits_reply() && !canary(StrongCanary::read_is_not_confirmed)) {
    confirm(now, partition, ballot, out);
  } else {
    operations.reply(now, partition.voters, self(), out);
    if (operations.has_queued()) mark_ready(partition);
  }
  return draft.work();
}

void Proposer::confirm(Now now, Active& partition, Stamp ballot, Outbox& out) {
  Round round{.kind = AskKind::confirm, .ballot = ballot};
  const Voters::Subset last = ballots_.last_quorum(partition.head.slot());
  if (++confirm_count_ % kFullConfirmEvery != 0 &&
      partition.voters.can_reach_quorum(shared_.view, self(), last)) {
    round.asked = last;
  }
  begin_round(now, partition, round, {}, out);
}

void Proposer::probe(Now now, Active& partition, const Round& accept, Bytes record, Outbox& out) {
  // A request that times out meanwhile is still part of the head.
  partition.operations.note_proposed();
  partition.unproposed = std::make_unique<Unproposed>(Unproposed{accept, std::move(record)});
  begin_round(now, partition, {{}, AskKind::confirm, accept.ballot, accept.proposed}, {}, out);
}

void Proposer::note_lack_of_space(Active& partition, const NodeId& owner) {
  Voters::Subset& may_store = partition.unproposed->may_store;
  may_store &= ~partition.voters.subset_of(owner);
  if (owner != self() && partition.voters.can_reach_quorum(shared_.view, self(), may_store)) return;
  partition.lacks_space = true;
  abandon_round(partition, 0);
}

void Proposer::propose(Now now, Active& partition, const Round& round, Bytes record, Outbox& out) {
  bool has_space = has_space_for_vote(shared_, {partition.head, record.size(), round.only_removes});
  if (canary(StrongCanary::own_vote_is_deferred)) has_space = true;
  if (!has_space) {
    sometimes(StrongSometimes::own_vote_lacked_space);
    partition.has_garbage = false;
    // The next read would depose the delegate, whose barrier makes the key's watchers read again.
    if (!is_item_keyspace(partition.head.bucket)) {
      delegation_.note_lack_of_space(now.steady, partition.head.slot());
    }
    return give_way(
        now, partition,
        {ErrorCode::disk_full,
         "the disk of the partition's proposer is full; delete data or free space on it"},
        out);
  }
  partition.operations.note_proposed();
  begin_round(now, partition, round, std::move(record), out);
}

void Proposer::give_way(Now now, Active& partition, const Error& error, Outbox& out) {
  const NodeId other = delegation_.other_proposer(now.steady, partition.described(), false);
  partition.operations.requeue();
  if (!other.is_nil()) partition.operations.delegate(now, {other, partition.head.slot()}, out);
  partition.operations.refuse_all(refused(error), out);
}

void Proposer::begin_round(Now now, Active& partition, Round round, Bytes record, Outbox& out) {
  DYNAKV_CHECK(!partition.round);
  round.id = ids_.next(shared_.identity.progress());
  round.resend_after =
      kFirstResendAfter + kResendPerByte * static_cast<std::int64_t>(record.size());
  if (round.kind == AskKind::accept && shared_.view.ring().has_datacenters()) {
    round.asked = uncongested(now.steady, partition.voters);
  }
  partition.round = round;
  partition.voters.begin_round();
  rounds_.emplace_hint(rounds_.end(), round.id, &partition);
  StrongAsk ask = ask_of(partition, std::move(record));
  if (round.kind == AskKind::accept) {
    const StrongAnswer own = asks_.ask_self(ask);
    bool is_stored = own.verdict == AskVerdict::granted;
    if (canary(StrongCanary::own_vote_is_deferred)) is_stored = true;
    if (!is_stored) {
      abandon_round(partition, own.stamp);
      return back_off(now, partition);
    }
    // The base of this head announces them.
    partition.unannounced = 0;
  }
  send_ask(now, partition, std::move(ask), out);
}

Voters::Subset Proposer::uncongested(Instant now, const Voters& voters) {
  Voters::Subset asked = Voters::kAll;
  for (const Voters::Voter& voter : voters.all()) {
    if (!asks_.is_congested(now, voter.node)) continue;
    const Voters::Subset rest = asked & ~voters.subset_of(voter.node);
    if (voters.can_reach_quorum(shared_.view, self(), rest)) asked = rest;
  }
  return asked;
}

StrongAsk Proposer::ask_of(const Active& partition, Bytes record) {
  const Round& round = *partition.round;
  StrongAsk ask{.id = round.id,
                .kind = round.kind,
                .slot = to_number(partition.head.slot()),
                .stamp = round.ballot,
                .known = round.proposed,
                .record = std::move(record),
                .only_removes = round.only_removes};
  if (round.kind != AskKind::confirm) {
    ask.keyspace = partition.name.keyspace;
    ask.key = partition.name.key;
  }
  return ask;
}

void Proposer::send_ask(Now now, Active& partition, StrongAsk ask, Outbox& out) {
  Round& round = *partition.round;
  const bool is_accept = round.kind == AskKind::accept;
  const bool widens = !is_accept && round.asked != Voters::kAll;
  round.resend_at = now.steady + (widens ? kWidenAfter : round.resend_after);
  round.sent_at = now.steady;
  ask.is_optional =
      is_accept && !round.only_removes && has_space_for_quorum(shared_, partition.voters);
  bool asks_self = false;
  for (const Voters::Voter& voter : partition.voters.all()) {
    if (voter.is_complete) continue;
    asks_self = asks_self || voter.node == self();
    if (voter.node != self() && partition.voters.contains(round.asked, voter))
      asks_.add(voter.node, ask);
  }
  if (!asks_self || is_accept) return;
  const StrongAnswer own = asks_.ask_self(ask);
  if (ask.kind == AskKind::confirm) handle_answer(now, self(), own, out);
}

bool Proposer::is_in_transit(Instant now, const Active& partition) const {
  const Voters& voters = partition.voters;
  const Round& round = *partition.round;
  Voters::Subset receiving = 0;
  for (const Voters::Voter& voter : voters.all()) {
    if (voter.has_granted || !voters.contains(round.asked, voter)) continue;
    if (asks_.is_in_transit(now, voter.node, round.sent_at))
      receiving |= voters.subset_of(voter.node);
  }
  return receiving != 0 &&
         voters.can_reach_quorum(shared_.view, self(), receiving | voters.granted());
}

void Proposer::resend(Now now, Active& partition, Outbox& out) {
  Round& round = *partition.round;
  if (round.kind == AskKind::accept && is_in_transit(now.steady, partition)) {
    round.resend_at = now.steady + kFirstResendAfter;
    return;
  }
  if (round.asked == Voters::kAll) {
    round.resend_after =
        std::max(round.resend_after, std::min(round.resend_after * 2, kResendAfterMax));
  } else if (!canary(StrongCanary::late_owner_is_awaited)) {
    round.asked = Voters::kAll;
  }
  if (round.kind != AskKind::accept) return send_ask(now, partition, ask_of(partition, {}), out);
  // Its own requests have timed out, and it only blocks the others. It is now like an adopted one.
  if (round.effects_id != 0 && !partition.operations.awaits_reply()) round.only_removes = true;
  auto record = shared_.partitions.load(partition.head);
  const Stamp stored = record ? decode_stamp(*record).value_or(0) : 0;
  if (stored != round.proposed) return abandon_round(partition, stored);
  send_ask(now, partition, ask_of(partition, std::move(*record)), out);
}

void Proposer::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  asks_.note_answered(now.steady, {from, message.id});
  // After an error, the asks are repeated.
  const auto* reply = get_if<StrongReply>(&message.body);
  if (reply == nullptr) return;
  shared_.identity.peers().hear(from, reply->progress);
  for (const StrongAnswer& answer : reply->answers) {
    // The partition is in flight here, so that reap round did not concern it.
    if (answer.verdict == AskVerdict::fenced) shared_.fence.follow(reply->reap_epoch);
    if (!is_outdated(answer, reply->reap_epoch)) handle_answer(now, from, answer, out);
  }
}

// Every member has taken part in a sealed round, so the answer to the repeated ask will be newer.
bool Proposer::is_outdated(const StrongAnswer& answer, std::uint64_t reap_epoch) const {
  if (answer.record.empty() || reap_epoch >= shared_.fence.sealed()) return false;
  const auto found = rounds_.find(answer.id);
  return found != rounds_.end() &&
         !shared_.fence.admits(found->second->head, answer.record, reap_epoch);
}

void Proposer::handle_answer(Now now, const NodeId& from, const StrongAnswer& answer, Outbox& out) {
  const auto found = rounds_.find(answer.id);
  if (found == rounds_.end()) return;
  Active& partition = *found->second;
  Round& round = *partition.round;
  if (answer.verdict == AskVerdict::refused) {
    sometimes(StrongSometimes::ballot_was_refused);
    if (from != self()) {
      delegation_.note_refusal(now.steady, partition.head.slot(), round.ballot, from);
    }
    abandon_round(partition, answer.stamp);
    return back_off(now, partition);
  }
  if (answer.verdict != AskVerdict::granted) {
    round.resend_at = std::min(round.resend_at, now.steady + round.resend_after / 8);
    return;
  }
  const bool is_open = round.kind == AskKind::open;
  if (is_open && !canary(StrongCanary::open_ignores_heads)) {
    PartitionStore& partitions = shared_.partitions;
    if (!answer.record.empty() && !partitions.merge(partition.head, answer.record)) return;
    if (answer.stamp != 0 && !partitions.learn(partition.head, answer.stamp)) return;
  }
  if (partition.unproposed && !passes_probe(answer.stamp, partition.unproposed->record.size())) {
    return note_lack_of_space(partition, from);
  }
  partition.voters.grant(from, !is_open || answer.is_complete);
  if (partition.voters.has_quorum()) return finish_round(now, partition, out);
  if (is_open && partition.voters.lacks_complete_owners(shared_.view, self())) {
    abandon_round(partition, 0);
    partition.operations.refuse_all(data_loss_error(partition.name.keyspace), out);
  }
}

void Proposer::finish_round(Now now, Active& partition, Outbox& out) {
  DYNAKV_CHECK(partition.round && partition.voters.has_quorum());
  const Round round = *std::exchange(partition.round, std::nullopt);
  rounds_.erase(round.id);
  mark_ready(partition);
  if (round.kind == AskKind::open) {
    partition.opened = round.ballot;
    return ballots_.establish(partition.head.slot(), round.ballot, partition.voters.owner_count());
  }
  if (const auto probed = std::move(partition.unproposed)) {
    if (!is_still_valid(partition, round.ballot)) return partition.operations.requeue();
    return propose(now, partition, probed->accept, std::move(probed->record), out);
  }
  if (round.kind == AskKind::accept) partition.decided = round.proposed;
  chores_.note_own_round(partition.head.slot());
  if (round.kind == AskKind::confirm)
    ballots_.last_quorum(partition.head.slot()) = partition.voters.granted();
  partition.lost_count = 0;
  partition.opened = 0;
  if (round.effects_id != 0) {
    // After an error the replica is not whole, which the next round notices.
    (void)shared_.partitions.learn(partition.head, round.effects_id);
    partition.unannounced = round.effects_id;
    // Large effects take all owners a while, so they begin together.
    const bool is_large = shared_.partitions.is_applying(partition.head);
    partition.announce_at = now.steady + (is_large ? Duration{} : shared_.options.announce_after);
  }
  partition.operations.reply(now, partition.voters, self(), out);
}

void Proposer::abandon_round(Active& partition, Stamp rival) {
  const Round round = *std::exchange(partition.round, std::nullopt);
  rounds_.erase(round.id);
  partition.unproposed.reset();
  if (rival != 0 || round.kind == AskKind::accept) {
    ++lost_ballot_count_;
    ballots_.lose(partition.head.slot(), round.ballot, rival);
  }
  partition.operations.requeue();
  mark_ready(partition);
}

// After a failover the first refusal is expected. Further ones come from a rival proposer.
void Proposer::back_off(Now now, Active& partition) {
  const int doublings = std::min(partition.lost_count++, kBackoffDoublingsMax);
  const Duration longest = kBackoffUnit * ((std::int64_t{1} << doublings) - 1);
  partition.not_before = now.steady + Duration{random_.between(0, longest.nanoseconds)};
}

void Proposer::announce(const PartitionName& name, Stamp decided) {
  if (decided == 0 || shared_.view.strong_properties_of(name.keyspace) == nullptr) return;
  const Voters voters(shared_.view, name.keyspace, name.head().slot());
  for (const Voters::Voter& voter : voters.all()) {
    if (voter.node == self()) continue;
    asks_.add(
        voter.node,
        {.kind = AskKind::decided, .keyspace = name.keyspace, .key = name.key, .stamp = decided});
  }
}

void Proposer::handle_peer_down(Now, const NodeId& peer, Outbox&) {
  asks_.forget(peer);
  // Otherwise an element or a lock would go to a client that cannot receive it.
  cancel_waits_of(peer);
}

void Proposer::cancel_waits_of(const NodeId& origin) {
  if (replies_.waiter_count == 0) return;
  for (auto& [name, partition] : active_) {
    partition.operations.cancel_waits(
        [&origin](const Operation& each) { return each.origin.node == origin; });
    mark_ready(partition);
  }
}

void Proposer::handle_timer(Now now, TimerId timer, Outbox& out) {
  if (timer == kTickTimer) return tick(now, out);
  if (timer == SliceScheduler::kTimer) return slices_.handle_timer();
  for (const StrongAnswer& answer : asks_.take_durable(timer))
    handle_answer(now, self(), answer, out);
}

void Proposer::tick(Now now, Outbox& out) {
  tick_at_ = Instant::far_future();
  // The timer only continues the work of a full step. Partitions that cannot go on would otherwise
  // keep every step full.
  if (!ready_.empty() && now.steady - ticked_at_ < kTickInterval) return;
  ticked_at_ = now.steady;
  snapshots_.close_idle(now.steady);
  for (auto& [name, partition] : active_) {
    if (partition.execution) {
      if (now.steady < partition.operations.running_until()) continue;
      discard_execution(partition);
    }
    partition.operations.follow_time(now, out);
    if (!partition.round) {
      mark_ready(partition);
    } else if (!partition.voters.can_reach_quorum(shared_.view, self())) {
      abandon_round(partition, 0);
    } else if (now.steady >= partition.round->resend_at) {
      partition.operations.empty() ? abandon_round(partition, 0) : resend(now, partition, out);
    }
  }
}

void Proposer::handle_new_layout(Now, const LayoutNews&, Outbox& out) {
  refuse_everything({ErrorCode::stale_layout, "the layout changed during the request"}, out);
}

void Proposer::begin_stop() {
  succession_.begin(chores_);
  for (auto& [name, partition] : active_) mark_ready(partition);
}

void Proposer::stop(Now, Outbox& out) {
  refuse_everything({ErrorCode::not_ready, "this node is stopping"}, out);
}

void Proposer::refuse_everything(const Error& error, Outbox& out) {
  asks_.discard();
  for (auto& [name, partition] : active_) {
    partition.execution.reset();
    if (!canary(StrongCanary::stop_announces_nothing)) announce(name, partition.unannounced);
    partition.operations.refuse_all(refused(error), out);
  }
  slices_.clear();
  ready_.clear();
  rounds_.clear();
  active_.clear();
  chores_.found.clear();
  chores_.forget_proposers();
  ballots_.lose_all();
}

void Proposer::add_keys_in_flight(KeySet& keys) const {
  for (const auto& [name, partition] : active_) keys.insert(context_scope(partition.head));
}

void Proposer::add_to(Counters& counters) const {
  counters["strong_ballots_lost"] += lost_ballot_count_;
  counters["strong_opens"] += open_count_;
  counters["strong_proposals"] += proposal_count_;
}

}  // namespace dynakv::strong
